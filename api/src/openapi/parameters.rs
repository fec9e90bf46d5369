//! Parameters of the operations: each reads its value and describes it in the OpenAPI document.

use poem::http::{HeaderMap, HeaderName};
use poem::{Request, RequestBody, Result};
use poem_openapi::registry::{MetaParamIn, MetaSchema, MetaSchemaRef, Registry};
use poem_openapi::types::Type;
use poem_openapi::{ApiExtractor, ApiExtractorType, ExtractParamOptions};

use crate::entity_tag::{Condition, MalformedCondition};
use crate::idempotency::key::{self, IdempotencyKey};
use crate::idempotency::prefer::Preference;
use crate::problem::Problem;
use crate::query::invalid;
use crate::state::Service;

/// The required header `Idempotency-Key`.
#[derive(Debug, Clone)]
pub(crate) struct KeyParameter(pub IdempotencyKey);

impl<'a> ApiExtractor<'a> for KeyParameter {
    const TYPES: &'static [ApiExtractorType] = &[ApiExtractorType::Parameter];
    const PARAM_IS_REQUIRED: bool = true;

    type ParamType = String;
    type ParamRawType = String;

    fn param_in() -> Option<MetaParamIn> {
        Some(MetaParamIn::Header)
    }

    fn param_schema_ref() -> Option<MetaSchemaRef> {
        // The key must not have an example: tools fill it in, and then many callers send the same
        // key.
        Some(MetaSchemaRef::Inline(Box::new(MetaSchema {
            min_length: Some(1),
            ..MetaSchema::new("string")
        })))
    }

    async fn from_request(
        request: &'a Request,
        _: &mut RequestBody,
        _: ExtractParamOptions<String>,
    ) -> Result<Self> {
        let service = Service::of(request)?;
        Ok(Self(key::read(request.headers(), service.key_syntax)?))
    }
}

/// An optional header. poem's own extractor would read only its first line.
#[derive(Debug, Clone)]
pub(crate) struct Header<T>(pub T);

/// What all lines of a header say together. A malformed header is a value too, because a replay
/// must not be refused for it.
pub(crate) trait HeaderValue: Send {
    fn read(headers: &HeaderMap, name: &HeaderName) -> Self;
}

impl HeaderValue for Preference {
    fn read(headers: &HeaderMap, _: &HeaderName) -> Self {
        Self::of(headers)
    }
}

/// `If-Match` or `If-None-Match`.
pub(crate) type EntityTags = std::result::Result<Option<Condition>, MalformedCondition>;

impl HeaderValue for EntityTags {
    fn read(headers: &HeaderMap, name: &HeaderName) -> Self {
        Condition::of(headers, name)
    }
}

impl<'a, T: HeaderValue> ApiExtractor<'a> for Header<T> {
    const TYPES: &'static [ApiExtractorType] = &[ApiExtractorType::Parameter];

    type ParamType = String;
    type ParamRawType = String;

    fn param_in() -> Option<MetaParamIn> {
        Some(MetaParamIn::Header)
    }

    fn param_schema_ref() -> Option<MetaSchemaRef> {
        Some(String::schema_ref())
    }

    async fn from_request(
        request: &'a Request,
        _: &mut RequestBody,
        options: ExtractParamOptions<String>,
    ) -> Result<Self> {
        let name = HeaderName::try_from(options.name).map_err(|_| Problem::internal())?;
        Ok(Self(T::read(request.headers(), &name)))
    }
}

/// An optional query parameter. The errors of poem's own extractor would not say what the value
/// must be.
#[derive(Debug, Clone)]
pub(crate) struct Query<T>(pub Option<T>);

pub(crate) trait QueryValue: Sized + Send {
    /// How the document shows the value.
    type Schema: Type;

    /// # Errors
    /// What the value must be, as the end of a sentence.
    fn read(text: &str) -> std::result::Result<Self, String>;
}

impl<'a, T: QueryValue> ApiExtractor<'a> for Query<T> {
    const TYPES: &'static [ApiExtractorType] = &[ApiExtractorType::Parameter];

    type ParamType = T::Schema;
    type ParamRawType = <T::Schema as Type>::RawValueType;

    fn register(registry: &mut Registry) {
        T::Schema::register(registry);
    }

    fn param_in() -> Option<MetaParamIn> {
        Some(MetaParamIn::Query)
    }

    fn param_schema_ref() -> Option<MetaSchemaRef> {
        Some(T::Schema::schema_ref())
    }

    async fn from_request(
        request: &'a Request,
        _: &mut RequestBody,
        options: ExtractParamOptions<T::Schema>,
    ) -> Result<Self> {
        let mut pairs =
            form_urlencoded::parse(request.uri().query().unwrap_or_default().as_bytes());
        let value = pairs.find(|(name, _)| name == options.name).map(|(_, text)| T::read(&text));
        Ok(Self(value.transpose().map_err(|rule| invalid(options.name, &rule))?))
    }
}
