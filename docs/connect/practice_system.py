"""A booking API to practise rest.md with: Django REST framework, with the paging of its quickstart.

Usage: python practice_system.py [PORT]

It listens on 127.0.0.1, accepts the token "practice", and forgets its bookings when it stops.
Without django-filter, it ignores ?reference=... and ?room=..., as Django REST framework does.
"""

import sys
import tempfile
from importlib.util import find_spec

import django
from django.conf import settings

folder = tempfile.TemporaryDirectory()
filters = ["django_filters.rest_framework.DjangoFilterBackend"] if find_spec("django_filters") else []
settings.configure(
    SECRET_KEY="practice",
    ALLOWED_HOSTS=["127.0.0.1", "localhost"],
    ROOT_URLCONF=__name__,
    MIDDLEWARE=["django.middleware.common.CommonMiddleware"],
    INSTALLED_APPS=["django.contrib.contenttypes", "django.contrib.auth", "rest_framework.authtoken"],
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": f"{folder.name}/db"}},
    REST_FRAMEWORK={
        "DEFAULT_PAGINATION_CLASS": "rest_framework.pagination.PageNumberPagination",
        "PAGE_SIZE": 10,
        "DEFAULT_FILTER_BACKENDS": filters,
        "DEFAULT_AUTHENTICATION_CLASSES": ["rest_framework.authentication.TokenAuthentication"],
        "DEFAULT_PERMISSION_CLASSES": ["rest_framework.permissions.IsAuthenticated"],
        "DEFAULT_RENDERER_CLASSES": ["rest_framework.renderers.JSONRenderer"],
    },
)
django.setup()

# These modules need the settings while they are imported.
from django.contrib.auth.models import User
from django.core.management import call_command
from django.core.validators import MaxValueValidator
from django.db import connection, models
from django.http import HttpRequest, HttpResponse
from django.urls import path
from rest_framework import routers, serializers, viewsets
from rest_framework.authtoken.models import Token


class Booking(models.Model):
    reference = models.CharField(max_length=64, blank=True)
    room = models.CharField(max_length=64)
    guest = models.CharField(max_length=200)
    people = models.PositiveIntegerField(validators=[MaxValueValidator(4)])
    idempotency_key = models.CharField(max_length=64, null=True, unique=True)

    class Meta:
        app_label = "practice"


class BookingSerializer(serializers.ModelSerializer):
    class Meta:
        model = Booking
        exclude = ["idempotency_key"]


class BookingViewSet(viewsets.ModelViewSet):
    queryset = Booking.objects.order_by("id")
    serializer_class = BookingSerializer
    filterset_fields = ["reference", "room"]

    def perform_create(self, serializer: BookingSerializer) -> None:
        """Deduplicates a request with an Idempotency-Key. The framework itself ignores that header."""
        key = self.request.headers.get("Idempotency-Key")
        if key:
            values = serializer.validated_data
            serializer.instance, _ = Booking.objects.get_or_create(idempotency_key=key, defaults=values)
        else:
            serializer.save()


def health(request: HttpRequest) -> HttpResponse:
    """Reads the table of bookings, so it fails whenever the database does."""
    Booking.objects.exists()
    return HttpResponse("ok")


router = routers.SimpleRouter()
router.register("bookings", BookingViewSet)
urlpatterns = [*router.urls, path("health/", health)]

if __name__ == "__main__":
    call_command("migrate", verbosity=0)
    with connection.schema_editor() as editor:
        editor.create_model(Booking)
    Token.objects.create(user=User.objects.create(username="practice"), key="practice")
    port = sys.argv[1] if len(sys.argv) > 1 else "3000"
    call_command("runserver", f"127.0.0.1:{port}", "--noreload")
