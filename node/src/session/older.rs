//! Adapts answers to clients of the first release. The codec leaves out young fields, but it can't leave out a young variant.

use quorla_client::{ErrorBody, ErrorCode, Reply, Response, TokenRole, TokenView};

/// Replaces what a client of this version can't read with the nearest thing that it knows.
pub(super) fn adapted(version: u16, mut response: Response) -> Response {
    if version > 1 {
        return response;
    }
    match &mut response.outcome {
        Ok(Reply::Tokens(tokens)) => tokens.iter_mut().for_each(adapt_token),
        Ok(Reply::TokenRevoked(token)) => adapt_token(token),
        Ok(Reply::SubmittedMany(each)) => each.iter_mut().filter_map(|one| one.as_mut().err()).for_each(adapt_error),
        Err(error) => adapt_error(error),
        _ => {}
    }
    response
}

const fn adapt_token(token: &mut TokenView) {
    if matches!(token.role, TokenRole::Viewer | TokenRole::Operator) {
        token.role = TokenRole::Client;
    }
}

fn adapt_error(error: &mut ErrorBody) {
    if error.code == ErrorCode::QuotaExceeded {
        error.code = ErrorCode::LimitExceeded;
    }
}
