//! Log lines of one migration, from all nodes.

use axum::Json;
use axum::extract::Path;
use skein_node_runtime::fleet;
use skein_protocol::api::{DEFAULT_LOG_LINES, LogQuery, MAX_LOG_LINES, MigrationLog};

use crate::error::JsonResult;
use crate::handlers::migrations;
use crate::request::extract::{Call, Params};
use crate::request::paging;

pub(crate) async fn show(
    Call(api, caller): Call,
    Path(name): Path<String>,
    Params(query): Params<LogQuery>,
) -> JsonResult<MigrationLog> {
    let most = query.limit.unwrap_or(DEFAULT_LOG_LINES);
    if most == 0 || most > MAX_LOG_LINES {
        return Err(paging::wrong(
            "limit",
            format!("{most} is out of range; expected 1 to {MAX_LOG_LINES}"),
            "ask for fewer lines",
        ));
    }
    let id = migrations::id_of(&api, &caller.rights, &name)?;
    Ok(Json(fleet::log_of(&api.core, id, most, query.warnings.unwrap_or(false)).await))
}
