package main

import sdk "check/reservations"

// Calls what the document has gained since 0.3.0. The returned function cancels the order.
func ofVersion(api *sdk.ReservationsAPIService, id string, list sdk.ApiListReservationsRequest) func() {
	order := argument[sdk.EnsureReservation](3)
	must(api.EnsureReservation(ctx).EnsureReservation(order).Prefer(wait).Execute())
	must(api.GetBooking(ctx, id).Execute())
	must(api.RefreshReservation(ctx, id).Follow("changes").Execute())
	must(list.ItemCode("ROOM").StartsFrom(order.GetStartsAt()).StartsBefore(order.GetEndsAt()).Execute())
	return func() {
		done(api.CancelOrder(ctx).CancelOrder(*sdk.NewCancelOrder(order.ClientReference)).Execute())
	}
}
