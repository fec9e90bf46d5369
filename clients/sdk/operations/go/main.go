// Every operation with `openapi-generator -g go`. ../../operations.py builds and runs it.
package main

import (
	"context"
	"encoding/json"
	"log"
	"net/http"
	"os"

	sdk "check/reservations"
)

const wait, old = "wait=20", `"old"`

var ctx = context.Background()

func done(_ *http.Response, err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](result T, response *http.Response, err error) T {
	done(response, err)
	return result
}

func argument[T any](at int) (body T) {
	done(nil, json.Unmarshal([]byte(os.Args[at]), &body))
	return body
}

func main() {
	configuration := sdk.NewConfiguration()
	configuration.Servers = sdk.ServerConfigurations{{URL: os.Args[1]}}
	configuration.AddDefaultHeader("Authorization", "Bearer "+os.Args[2])
	client := sdk.NewAPIClient(configuration)
	api, keys := client.ReservationsAPI, client.IdempotencyAPI
	order, change := argument[sdk.CreateReservation](3), argument[sdk.ChangeReservation](4)
	key := order.GetClientReference()

	must(keys.GetIdempotencyPolicy(ctx).Execute())
	creation := api.CreateReservation(ctx).CreateReservation(order)
	id := must(creation.IdempotencyKey(key).Prefer(wait).Execute()).Id
	ensured := argument[sdk.EnsureReservation](3)
	must(api.EnsureReservation(ctx).EnsureReservation(ensured).Prefer(wait).Execute())
	must(api.GetBooking(ctx, id).Execute())
	must(api.RefreshReservation(ctx, id).Follow("changes").Execute())
	list := api.ListReservations(ctx).Status("confirmed").ClientReference(key).ItemCode("ROOM")
	list = list.StartsFrom(ensured.GetStartsAt()).StartsBefore(ensured.GetEndsAt())
	must(list.Limit(5).Cursor(os.Args[5]).IfNoneMatch(old).Execute())
	changing := api.ChangeReservation(ctx, id).ChangeReservation(change)
	must(changing.IdempotencyKey(key).IfMatch("*").Prefer(wait).Execute())
	must(keys.GetIdempotencyKey(ctx, key).Operation("changeReservation").Execute())
	must(api.GetReservation(ctx, id).IfNoneMatch(old).Execute())
	done(api.CancelReservation(ctx, id).IfMatch("*").Execute())
	done(api.CancelOrder(ctx).CancelOrder(*sdk.NewCancelOrder(key)).Execute())
}
