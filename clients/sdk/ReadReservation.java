import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonDeserializer;
import java.time.OffsetDateTime;
import org.openapitools.client.model.Reservation;

/** Reads each argument with Gson, as Retrofit does with a response. android.py runs it. */
public class ReadReservation {
    public static void main(String[] responses) {
        JsonDeserializer<OffsetDateTime> time = (json, type, context) -> OffsetDateTime.parse(json.getAsString());
        Gson gson = new GsonBuilder().registerTypeAdapter(OffsetDateTime.class, time).create();
        for (String response : responses) {
            Reservation reservation = gson.fromJson(response, Reservation.class);
            String email = reservation.getContact() == null ? null : reservation.getContact().getEmail();
            System.out.println(reservation.getId() + " " + reservation.getStatus() + " " + email);
        }
    }
}
