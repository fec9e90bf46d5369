// The loop for `openapi-generator -g go`. ../../loops.py runs it.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log"
	"math"
	"math/rand"
	"net/http"
	"os"
	"strconv"
	"time"

	sdk "check/reservations"
)

// After any error but these two, the order stays open.
var (
	// The order was booked and then cancelled. Its number never books again.
	errCancelled = errors.New("the order is cancelled")
	// The order was not booked.
	errRefused = errors.New("the order was refused")
)

type problemBody struct {
	Code, Detail, Retry string
	ReasonText          string `json:"reason_text"`
	Errors              []struct{ Pointer, Detail string }
}

// Adds the words of the booking system, and each invalid field.
func (problem problemBody) explain() string {
	text := problem.Detail
	if problem.ReasonText != "" {
		text += "\n" + problem.ReasonText
	}
	for _, field := range problem.Errors {
		text += "\n" + field.Pointer + " " + field.Detail
	}
	return text
}

// Returns nil if a retry may help. An error without our problem body comes from a gateway, and
// says nothing about the order.
func finalError(err error) error {
	var failed *sdk.GenericOpenAPIError
	var problem problemBody
	if !errors.As(err, &failed) || json.Unmarshal(failed.Body(), &problem) != nil {
		return nil
	}
	if problem.Code == "booking-rejected" {
		return fmt.Errorf("%w: %s", errRefused, problem.explain())
	}
	if problem.Retry == "never" || problem.Retry == "corrected" || problem.Retry == "new_key" {
		return fmt.Errorf("the order may be booked, so keep it open: %s: %s", problem.Code, problem.explain())
	}
	return nil
}

func stillOpen(cause error) error {
	return fmt.Errorf("the order may be booked: send it again later, or cancel it: %w", cause)
}

func ensure(ctx context.Context, client *sdk.APIClient,
	order sdk.EnsureReservation) (*sdk.Reservation, error) {
	for ctx.Err() == nil {
		request := client.ReservationsAPI.EnsureReservation(ctx).EnsureReservation(order)
		found, response, err := request.Execute()
		if err == nil && found != nil && (response.StatusCode == 200 || response.StatusCode == 201) {
			if found.Status == "cancelled" {
				return nil, errCancelled
			}
			return found, nil
		}
		if final := finalError(err); final != nil {
			return nil, final
		}
		wait := 1.0
		if response != nil {
			if after, _ := strconv.Atoi(response.Header.Get("Retry-After")); after > 0 {
				wait = float64(after)
			}
		}
		pause := wait + rand.Float64()*math.Min(wait/2, 5)
		if deadline, ok := ctx.Deadline(); ok && pause >= time.Until(deadline).Seconds() {
			return nil, stillOpen(context.DeadlineExceeded)
		}
		select {
		case <-time.After(time.Duration(pause * float64(time.Second))):
		case <-ctx.Done():
		}
	}
	return nil, stillOpen(ctx.Err())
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
