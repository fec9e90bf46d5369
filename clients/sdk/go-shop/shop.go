// A shop that keeps nothing but its orders: shop URL TOKEN FOLDER. ../kill_shops.py describes the folder.
package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	sdk "check/reservations"
)

// Returns the response's status and the outcome: the id of the reservation, "cancelled" or "refused".
// Returns "" if the order stays open.
func book(client *sdk.APIClient, number string, item string) string {
	order := sdk.EnsureReservation{ItemCode: item, Quantity: 1, ReservedBy: number, ClientReference: number}
	reservation, response, err := client.ReservationsAPI.EnsureReservation(context.Background()).EnsureReservation(order).Execute()
	if err == nil && reservation != nil && (response.StatusCode == 200 || response.StatusCode == 201) {
		if reservation.Status == "cancelled" {
			return "200 cancelled"
		}
		return fmt.Sprintf("%d %s", response.StatusCode, reservation.Id)
	}
	if isRefusal(err) {
		return "422 refused"
	}
	return ""
}

func isRefusal(err error) bool {
	var failed *sdk.GenericOpenAPIError
	if !errors.As(err, &failed) {
		return false
	}
	problem, ok := failed.Model().(sdk.Problem)
	return ok && problem.Code == "booking-rejected"
}

// Returns the response's status and the outcome: "cancelled", or "stays-booked" if the booking system refuses.
// Returns "" if the shop has to ask again.
func cancel(client *sdk.APIClient, number string) string {
	request := client.ReservationsAPI.CancelOrder(context.Background())
	response, err := request.CancelOrder(sdk.CancelOrder{ClientReference: number}).Execute()
	if err == nil && response.StatusCode == 204 {
		return "204 cancelled"
	}
	if isRefusal(err) {
		return "422 stays-booked"
	}
	return ""
}

func main() {
	configuration := sdk.NewConfiguration()
	configuration.Servers = sdk.ServerConfigurations{{URL: os.Args[1]}}
	configuration.HTTPClient = &http.Client{Timeout: 40 * time.Second}
	configuration.AddDefaultHeader("Authorization", "Bearer "+os.Args[2])
	client := sdk.NewAPIClient(configuration)
	random := rand.New(rand.NewSource(time.Now().UnixNano()))
	for ; ; time.Sleep(time.Second) {
		orders, _ := filepath.Glob(filepath.Join(os.Args[3], "*"))
		random.Shuffle(len(orders), func(a, b int) { orders[a], orders[b] = orders[b], orders[a] })
		for _, order := range orders {
			item, err := os.ReadFile(order)
			if err != nil {
				continue // the other worker has finished it
			}
			number, outcome := strings.TrimSuffix(filepath.Base(order), ".cancel"), ""
			if filepath.Ext(order) == ".cancel" {
				outcome = cancel(client, number)
			} else {
				outcome = book(client, number, string(item))
			}
			if outcome != "" {
				fmt.Println(number, outcome)
				os.Remove(order)
			}
		}
	}
}
