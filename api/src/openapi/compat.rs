//! Public types of earlier releases that only describe a value. Use `Header`, `Query` and `Tagged`,
//! which also carry it.

use std::marker::PhantomData;

use poem::{IntoResponse, Request, RequestBody, Response, Result};
use poem_openapi::payload::Json;
use poem_openapi::registry::{MetaParamIn, MetaResponses, MetaSchemaRef, Registry};
use poem_openapi::types::{ToJSON, Type};
use poem_openapi::{ApiExtractor, ApiExtractorType, ApiResponse, ExtractParamOptions};

use crate::problem::Problem;

/// A response that the document shows as a `T`, whatever its body is.
pub struct Documented<T>(Response, PhantomData<T>);

/// Gives the result of a handler the type that the document needs.
pub fn documented<T>(result: Result<impl IntoResponse, Problem>) -> poem::Result<Documented<T>> {
    Ok(Documented(result?.into_response(), PhantomData))
}

impl<T: Type> IntoResponse for Documented<T> {
    fn into_response(self) -> Response {
        self.0
    }
}

impl<T: ToJSON> ApiResponse for Documented<T> {
    fn meta() -> MetaResponses {
        Json::<T>::meta()
    }

    fn register(registry: &mut Registry) {
        T::register(registry);
    }
}

/// An optional parameter without its value.
#[derive(Debug, Clone, Copy)]
pub struct Parameter<T, const IN_QUERY: bool>(PhantomData<T>);

pub type HeaderParameter = Parameter<String, false>;
pub type QueryParameter<T> = Parameter<T, true>;

impl<'a, T: Type, const IN_QUERY: bool> ApiExtractor<'a> for Parameter<T, IN_QUERY> {
    const TYPES: &'static [ApiExtractorType] = &[ApiExtractorType::Parameter];

    type ParamType = T;
    type ParamRawType = T::RawValueType;

    fn register(registry: &mut Registry) {
        T::register(registry);
    }

    fn param_in() -> Option<MetaParamIn> {
        Some(if IN_QUERY { MetaParamIn::Query } else { MetaParamIn::Header })
    }

    fn param_schema_ref() -> Option<MetaSchemaRef> {
        Some(T::schema_ref())
    }

    async fn from_request(
        _: &'a Request,
        _: &mut RequestBody,
        _: ExtractParamOptions<T>,
    ) -> Result<Self> {
        Ok(Self(PhantomData))
    }
}
