package main

import sdk "check/reservations"

// The document of 0.3.0 has no orders, and no further filters.
func ofVersion(_ *sdk.ReservationsAPIService, _ string, list sdk.ApiListReservationsRequest) func() {
	must(list.Execute())
	return func() {}
}
