# Server generators misread type lists, composed schemas and patterns, so this file has none, and stays with OpenAPI 3.0.
openapi: 3.0.3
info:
  title: Booking protocol
  version: "1"
  description: >-
    The four routes that the Reservation API calls in a booking system.
    protocol.md has the duties that no schema can express, such as committing before you respond.
  license: { name: MIT }
servers:
  - url: "{BOOKING_URL}"
    variables:
      BOOKING_URL: { default: "http://127.0.0.1:8003" }
security:
  - {}
  - token: []
paths:
  /bookings:
    post:
      operationId: createBooking
      summary: Book
      description: A repetition has the same `reference`. Answer it with the first booking, before any validation.
      parameters:
        - $ref: "#/components/parameters/IdempotencyKey"
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/NewBooking" }
      responses:
        "200": { $ref: "#/components/responses/Created" }
        "201": { $ref: "#/components/responses/Created" }
        "400": { $ref: "#/components/responses/Refused" }
        "401": { $ref: "#/components/responses/NoEffect" }
        "403": { $ref: "#/components/responses/NoEffect" }
        "409": { $ref: "#/components/responses/Refused" }
        "422": { $ref: "#/components/responses/Refused" }
        "429": { $ref: "#/components/responses/NoEffect" }
  /bookings/{reference}:
    parameters:
      - name: reference
        in: path
        required: true
        description: The `reference` of the `POST`, and never your `booking_id`. Compare it as text.
        schema: { $ref: "#/components/schemas/Reference" }
    get:
      operationId: lookUpBooking
      summary: Look a booking up
      description: Show a cancelled booking too, and let no cache answer.
      responses:
        "200": { $ref: "#/components/responses/Booking" }
        "401": { $ref: "#/components/responses/NoEffect" }
        "403": { $ref: "#/components/responses/NoEffect" }
        "404": { $ref: "#/components/responses/NoSuchBooking" }
        "410": { $ref: "#/components/responses/Ended" }
        "429": { $ref: "#/components/responses/NoEffect" }
    patch:
      operationId: changeBooking
      summary: Change a booking
      description: An absent field stays as it is, and null erases. Apply each `Idempotency-Key` once.
      parameters:
        - $ref: "#/components/parameters/IdempotencyKey"
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: "#/components/schemas/Change" }
      responses:
        "200": { $ref: "#/components/responses/Booking" }
        "204": { description: The booking is changed. }
        "400": { $ref: "#/components/responses/Refused" }
        "401": { $ref: "#/components/responses/NoEffect" }
        "403": { $ref: "#/components/responses/NoEffect" }
        "404": { $ref: "#/components/responses/NoSuchBooking" }
        "409": { $ref: "#/components/responses/Refused" }
        "410": { $ref: "#/components/responses/Refused" }
        "422": { $ref: "#/components/responses/Refused" }
        "429": { $ref: "#/components/responses/NoEffect" }
    delete:
      operationId: cancelBooking
      summary: Cancel a booking
      description: Keep the booking, with the `status` `cancelled`. A repetition gets it too.
      parameters:
        - $ref: "#/components/parameters/IdempotencyKey"
      responses:
        "200": { $ref: "#/components/responses/Booking" }
        "204": { description: The booking is cancelled. }
        "400": { $ref: "#/components/responses/Refused" }
        "401": { $ref: "#/components/responses/NoEffect" }
        "403": { $ref: "#/components/responses/NoEffect" }
        "404": { $ref: "#/components/responses/NoSuchBooking" }
        "409": { $ref: "#/components/responses/Refused" }
        "410": { $ref: "#/components/responses/Ended" }
        "422": { $ref: "#/components/responses/Refused" }
        "429": { $ref: "#/components/responses/NoEffect" }
components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
      description: The value of `BOOKING_TOKEN`, if that is set.
  parameters:
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      required: true
      description: A text in double quotes, which a repetition keeps. That of a `POST` is its `reference`.
      schema: { type: string }
  responses:
    Created:
      description: The booking is committed, by this request or by an earlier copy of it.
      content:
        application/json:
          schema: { $ref: "#/components/schemas/Booking" }
    Booking:
      description: The booking as it is now.
      content:
        application/json:
          schema: { $ref: "#/components/schemas/Booking" }
    NoSuchBooking:
      description: No booking has this reference. A 404 that does not name it is no answer.
      content:
        application/json:
          schema: { $ref: "#/components/schemas/Absence" }
    Ended:
      description: The booking has existed, and has ended.
      content:
        application/json:
          schema: { $ref: "#/components/schemas/Absence" }
    Refused:
      description: A final no. The request has had no effect.
      content:
        application/json:
          schema: { $ref: "#/components/schemas/Refusal" }
        application/problem+json:
          schema: { $ref: "#/components/schemas/Refusal" }
    NoEffect:
      description: The request has had no effect, and may succeed later. Never send this after you have booked.
  schemas:
    Reference:
      type: string
      format: uuid
      description: The service's id of the booking.
    Time:
      type: string
      nullable: true
      format: date-time
      description: RFC 3339, with seconds and an offset. The service sends UTC, and may send a fraction of a second.
    NewBooking:
      type: object
      required: [reference, item_code, quantity, reserved_by]
      properties:
        reference: { $ref: "#/components/schemas/Reference" }
        item_code: { type: string, minLength: 1, maxLength: 64 }
        quantity: { type: integer, minimum: 1, maximum: 2147483647 }
        reserved_by: { type: string, minLength: 1, maxLength: 128 }
        starts_at: { $ref: "#/components/schemas/Time" }
        ends_at: { $ref: "#/components/schemas/Time" }
        note: { type: string, nullable: true, maxLength: 1000 }
        contact: { $ref: "#/components/schemas/Contact" }
        metadata:
          type: object
          maxProperties: 50
          additionalProperties: { type: string, maxLength: 500 }
    Contact:
      type: object
      properties:
        email: { type: string, maxLength: 254 }
        phone: { type: string, maxLength: 32 }
    Change:
      type: object
      description: Has only `reference` and the fields that the caller has set. Your handler must tell an absent field from null.
      required: [reference]
      properties:
        reference: { $ref: "#/components/schemas/Reference" }
        # With a `minimum`, a server in Go would refuse an absent quantity, which it reads as 0.
        quantity: { type: integer, description: It is at least 1. }
        starts_at: { $ref: "#/components/schemas/Time" }
        ends_at: { $ref: "#/components/schemas/Time" }
        note: { type: string, nullable: true, maxLength: 1000 }
    Booking:
      type: object
      required: [booking_id, reference]
      properties:
        booking_id: { type: string, minLength: 1, maxLength: 255, description: Your own id of the booking. }
        reference: { $ref: "#/components/schemas/Reference" }
        status:
          type: string
          nullable: true
          description: "`confirmed` or `cancelled`. A booking without one is confirmed. protocol.md lists more words, and `BOOKING_STATUSES` adds yours."
          example: confirmed
        item_code: { type: string }
        quantity: { type: integer }
        reserved_by: { type: string }
        starts_at: { $ref: "#/components/schemas/Time" }
        ends_at: { $ref: "#/components/schemas/Time" }
        note: { type: string, nullable: true }
        details:
          type: object
          additionalProperties: true
          description: What callers get from `GET /reservations/{id}/booking`, such as tickets. Only that of a `GET` counts.
    Absence:
      type: object
      required: [reference]
      properties:
        reference: { $ref: "#/components/schemas/Reference" }
    Refusal:
      type: object
      properties:
        code:
          type: string
          description: The service knows `sold_out`, `not_available` and `too_many`.
          example: sold_out
        message:
          type: string
          description: The caller sees this text. A problem document (RFC 9457) has it in `detail` or `title`.
