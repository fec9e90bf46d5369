// The loop for `openapi-generator -g go`. ../../loops.py runs it.
package main

import (
	"context"
	"fmt"
	"log"
	"math/rand"
	"net/http"
	"os"
	"strconv"
	"time"

	sdk "check/reservations"
)

func ensure(ctx context.Context, client *sdk.APIClient,
	order sdk.EnsureReservation) (*sdk.Reservation, error) {
	for ctx.Err() == nil {
		request := client.ReservationsAPI.EnsureReservation(ctx).EnsureReservation(order)
		found, response, err := request.Execute()
		wait := 1
		if err == nil && found != nil {
			return found, nil
		} else if response != nil {
			if s := response.StatusCode; s/100 == 4 && s != 408 && s != 409 && s != 429 {
				return nil, err
			}
			if after, _ := strconv.Atoi(response.Header.Get("Retry-After")); after > 0 {
				wait = after
			}
		}
		time.Sleep(time.Duration(wait*(1000+rand.Intn(500))) * time.Millisecond)
	}
	return nil, fmt.Errorf("the order may be booked: send it again later, or cancel it: %w", ctx.Err())
}

func main() {
	configuration := sdk.NewConfiguration()
	configuration.Servers = sdk.ServerConfigurations{{URL: os.Args[1]}}
	configuration.HTTPClient = &http.Client{Timeout: 40 * time.Second}
	configuration.AddDefaultHeader("Authorization", "Bearer "+os.Args[2])
	order := sdk.EnsureReservation{ItemCode: "ROOM", Quantity: 1}
	order.ReservedBy, order.ClientReference = os.Args[3], os.Args[3]
	seconds, _ := strconv.Atoi(os.Args[4])
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(seconds)*time.Second)
	defer cancel()
	found, err := ensure(ctx, sdk.NewAPIClient(configuration), order)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(found.Id)
}
