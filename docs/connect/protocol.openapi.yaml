openapi: 3.1.0
info:
  title: Booking protocol
  version: "1"
  description: >-
    The four routes that the Reservation API calls in a booking system.
    protocol.md has the duties that no schema can express, such as committing before you respond.
  license: { name: MIT, identifier: MIT }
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
      schema: { type: string, pattern: '^".+"$' }
  responses:
    Created:
      description: The booking is committed, by this request or by an earlier copy of it.
      content:
        application/json:
          schema: { $ref: "#/components/schemas/CreatedBooking" }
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
      type: [string, "null"]
      format: date-time
      description: RFC 3339, with seconds and an offset. The service sends UTC, and may send a fraction of a second.
    Change:
      type: object
      description: Has all fields of the `POST`. With `BOOKING_PARTIAL_PATCH=true`, it has only `reference` and those that the caller has set.
      required: [reference]
      properties:
        reference: { $ref: "#/components/schemas/Reference" }
        item_code: { type: string, minLength: 1, maxLength: 64 }
        quantity: { type: integer, minimum: 1, maximum: 2147483647 }
        reserved_by: { type: string, minLength: 1, maxLength: 128 }
        starts_at: { $ref: "#/components/schemas/Time" }
        ends_at: { $ref: "#/components/schemas/Time" }
        note: { type: [string, "null"], maxLength: 1000 }
        contact:
          type: object
          properties:
            email: { type: string, maxLength: 254 }
            phone: { type: string, maxLength: 32 }
        metadata:
          type: object
          maxProperties: 50
          additionalProperties: { type: string, maxLength: 500 }
    NewBooking:
      allOf:
        - $ref: "#/components/schemas/Change"
        - required: [item_code, quantity, reserved_by, starts_at, ends_at, note]
    CreatedBooking:
      type: object
      required: [booking_id]
      properties:
        booking_id:
          description: Your own id of the booking.
          oneOf:
            - { type: string, minLength: 1, maxLength: 255 }
            - { type: integer, minimum: 0 }
        reference: { $ref: "#/components/schemas/Reference" }
        status:
          type: [string, integer, "null"]
          description: A booking without one is confirmed. protocol.md lists the words, and `BOOKING_STATUSES` adds yours.
          examples: [confirmed, cancelled]
        quantity: { type: integer }
        starts_at: { $ref: "#/components/schemas/Time" }
        ends_at: { $ref: "#/components/schemas/Time" }
        note: { type: [string, "null"] }
        details:
          type: object
          description: What callers get from `GET /reservations/{id}/booking`, such as tickets. Only that of a `GET` counts.
    Booking:
      allOf:
        - $ref: "#/components/schemas/CreatedBooking"
        - required: [reference]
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
          examples: [sold_out, not_available, too_many]
        message:
          type: string
          description: The caller sees this text. A problem document (RFC 9457) has it in `detail` or `title`.
