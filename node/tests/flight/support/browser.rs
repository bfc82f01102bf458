//! A person's browser, as far as the console sees it: cookies, forms, where they come from. Real ones are in `tests/`.

use std::time::Duration;

use axum::body::Body;
use axum::http::request::Builder;
use axum::http::{HeaderMap, Method, Request, StatusCode};
use futures::StreamExt;
use serde_json::json;
use tokio::time::timeout;

use super::site::Site;

/// Where the pages of these tests are.
pub(crate) const HOST: &str = "skein.example";

/// So long a stream is read that does not end, in virtual time.
const STREAM: Duration = Duration::from_secs(5);

/// Somebody's browser.
pub(crate) struct Browser<'a> {
    pub(crate) site: &'a Site,
    pub(crate) cookie: String,
}

pub(crate) struct Answer {
    pub(crate) status: StatusCode,
    pub(crate) headers: HeaderMap,
    pub(crate) text: String,
}

impl<'a> Browser<'a> {
    /// Signs in with a token.
    pub(crate) async fn signed_in(site: &'a Site, token: &str) -> Self {
        let mut browser = Self { site, cookie: String::new() };
        let answer = browser.send("/console/sign-in", &[("token", token)], Some(HOST)).await;
        assert_eq!((answer.status, &answer.headers["location"]), (StatusCode::SEE_OTHER, &"/console".parse().unwrap()));
        let cookie = answer.headers["set-cookie"].to_str().unwrap();
        for wanted in ["HttpOnly", "SameSite=Strict", "Path=/", "Max-Age=43200"] {
            assert!(cookie.contains(wanted), "{cookie}");
        }
        browser.cookie = cookie.split(';').next().unwrap().to_owned();
        browser
    }

    pub(crate) async fn get(&self, path: &str) -> Answer {
        let request = Request::builder().uri(path).header("host", HOST).header("cookie", &self.cookie);
        answer(self.site, request.body(Body::empty()).unwrap()).await
    }

    /// Gets a page that must be there.
    pub(crate) async fn page(&self, path: &str) -> String {
        let answer = self.get(path).await;
        assert_eq!(answer.status, StatusCode::OK, "{path}: {}", answer.text);
        answer.text
    }

    /// Sends a form from a page of `origin`, and confirms it where the console asks first.
    pub(crate) async fn send(&self, path: &str, form: &[(&str, &str)], origin: Option<&str>) -> Answer {
        let answer = self.press(path, form, origin).await;
        if !answer.text.contains("name=\"confirmed\"") {
            return answer;
        }
        self.press(path, &[form, &[("confirmed", "true")]].concat(), origin).await
    }

    /// Sends a form from a page of `origin`, and nothing after it.
    pub(crate) async fn press(&self, path: &str, form: &[(&str, &str)], origin: Option<&str>) -> Answer {
        answer(self.site, self.request(path, origin).body(encoded(form)).unwrap()).await
    }

    /// Sends a form as the pages' library does, which wants what changed.
    pub(crate) async fn send_scripted(&self, path: &str, form: &[(&str, &str)]) -> Answer {
        let request = self.request(path, Some(HOST)).header("hx-request", "true");
        answer(self.site, request.body(encoded(form)).unwrap()).await
    }

    fn request(&self, path: &str, origin: Option<&str>) -> Builder {
        let mut request = Request::builder().method(Method::POST).uri(path).header("host", HOST);
        request = request.header("cookie", &self.cookie).header("content-type", "application/x-www-form-urlencoded");
        if let Some(origin) = origin {
            request = request.header("origin", format!("http://{origin}"));
        }
        request
    }

    /// What forms of this session carry.
    pub(crate) async fn csrf(&self) -> String {
        let page = self.page("/console").await;
        let (_, rest) = page.split_once("name=\"csrf\" value=\"").expect("a form");
        rest.split('"').next().unwrap().to_owned()
    }

    /// Presses a button on the page of a dataset.
    pub(crate) async fn act(&self, verb: &str, dataset: &str) -> Answer {
        let plan = self.site.look(dataset, |migration| migration.plan.as_ref().map(|plan| plan.hash));
        let id = self.site.id(dataset);
        let chosen = plan.map_or_else(|| id.to_string(), |plan| format!("{id}:{plan}"));
        let form = [("csrf", &*self.csrf().await), ("verb", verb), ("reason", "because"), ("chosen", &chosen)];
        self.send("/console/act", &form, Some(HOST)).await
    }
}

fn encoded(form: &[(&str, &str)]) -> Body {
    let encoded = |text: &str| text.bytes().map(|byte| format!("%{byte:02X}")).collect::<String>();
    let pairs: Vec<String> = form.iter().map(|(name, value)| format!("{}={}", encoded(name), encoded(value))).collect();
    pairs.join("&").into()
}

/// The answer to a request, as text whatever it is; of a stream that does not end, what comes within some seconds.
pub(crate) async fn answer(site: &Site, request: Request<Body>) -> Answer {
    let response = site.respond(request).await;
    let (status, headers) = (response.status(), response.headers().clone());
    let (mut body, mut bytes) = (response.into_body().into_data_stream(), Vec::new());
    let reading = async {
        while let Some(part) = body.next().await {
            bytes.extend(part.unwrap());
        }
    };
    let _ = timeout(STREAM, reading).await;
    Answer { status, headers, text: String::from_utf8_lossy(&bytes).into_owned() }
}

/// A token with these roles for this team.
pub(crate) async fn token(site: &Site, name: &str, roles: &[&str], team: Option<&str>) -> String {
    let request = json!({ "name": name, "roles": roles, "teams": team.map(|team| [team]) });
    site.post("/v1/tokens", request.to_string()).await["token"].as_str().unwrap().to_owned()
}
