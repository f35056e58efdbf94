//! Two gateways in one process, before instances that speak HTTP on real ports. Each test runs against an instance on the
//! gateway's own node, and against one on the other node.

mod rig;

use std::sync::atomic::Ordering::Relaxed;

use quorla_api::{Route, RouteAccess, RouteAffinity};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use rig::{FAR, NEAR, Rig, body_of, read_until, status_of};

fn public() -> Route {
    Route { access: RouteAccess::Public, ..Route::default() }
}

fn both(route: &Route) -> [Rig; 2] {
    [NEAR, FAR].map(|node| Rig::new(node, route.clone()))
}

const POST: &str = "POST /echo HTTP/1.1\r\nhost: a\r\ncontent-length: 2\r\n\r\nhi";

#[tokio::test]
async fn requests_arrive_whole_over_one_kept_connection() {
    for rig in both(&public()) {
        let instance = rig.start_instance().await;
        let mut client = rig.connect();
        let large = "x".repeat(300_000);
        for (request, expected) in [
            (POST.to_owned(), "hi"),
            (
                "GET /echo HTTP/1.1\r\nhost: a\r\ntransfer-encoding: chunked\r\n\r\n2\r\nhi\r\n0\r\n\r\n".to_owned(),
                "hi",
            ),
            (format!("PUT /echo HTTP/1.1\r\nhost: a\r\ncontent-length: 300000\r\n\r\n{large}"), &large),
            ("GET http://b/echo?q=1 HTTP/1.1\r\nhost: a\r\n\r\n".to_owned(), ""),
        ] {
            client.write_all(request.as_bytes()).await.unwrap();
            assert_eq!(
                body_of(&read_until(&mut client, "<end>").await).rsplit_once("\n\n").unwrap().1,
                format!("{expected}<end>")
            );
        }
        assert_eq!(instance.connections.load(Relaxed), 1);
    }
}

#[tokio::test]
async fn only_a_public_route_is_served_to_other_machines_without_tls() {
    let request = "GET /echo HTTP/1.1\r\nhost: a\r\nauthorization: Bearer quorla-token_ann\r\n\r\n";
    for (route, is_tls, status) in
        [(Route::default(), false, 403), (Route::default(), true, 200), (public(), false, 200)]
    {
        let rig = Rig::new(NEAR, route);
        rig.start_instance().await;
        assert_eq!(status_of(&rig.ask_from_afar(request, is_tls).await), status);
    }
}

#[tokio::test]
async fn a_service_is_told_who_called_and_gets_no_credential() {
    for rig in both(&Route { path: "/api".to_owned(), strip_path: true, ..Route::default() }) {
        rig.start_instance().await;
        let with = |token: &str| {
            format!(
                "GET /api/echo?q HTTP/1.1\r\nhost: a:1\r\nauthorization: Bearer quorla-token_{token}\r\ncookie: quorla=x; own=1\r\n\
                 quorla-caller: root\r\nconnection: quorla-caller-team\r\nx-forwarded-for: 192.0.2.1\r\nx-request-id: r1\r\n\r\n"
            )
        };
        let response = rig.ask(&with("ann")).await;
        let mut lines: Vec<&str> = body_of(&response).lines().take_while(|line| !line.is_empty()).collect();
        lines.sort_unstable();
        let expected = "GET /echo?q|cookie: own=1|host: a:1|quorla-caller-role: client|quorla-caller-team: default|\
                        quorla-caller: ann %C3%A4|x-forwarded-for: 127.0.0.1|x-forwarded-host: a:1|x-forwarded-prefix: /api|\
                        x-forwarded-proto: http|x-request-id: r1";
        assert_eq!(lines.join("|"), expected);
        assert!(response.contains("x-request-id: r1\r\n"));
        for (request, status) in [
            (with("wrong"), 401),
            (with("foreign"), 404),
            (with("viewer"), 200),
            (with("viewer").replace("GET", "DELETE"), 403),
            (with("ann").replace("/api/", "/api/%2e%2e%2f"), 400),
            (with("ann").replace("/api/", "/apis/"), 404),
            (with("ann").replace("host: a:1", "host: a\r\nhost: b"), 400),
            ("GET /api/echo HTTP/1.1\r\nhost: a\r\ncookie: quorla=quorla-token_ann\r\n\r\n".to_owned(), 401),
        ] {
            assert_eq!(status_of(&rig.ask(&request).await), status, "{request}");
        }
    }
}

#[tokio::test]
async fn only_what_was_not_delivered_or_is_idempotent_is_repeated() {
    for rig in both(&public()) {
        let [stopping, closed, serving] =
            [rig.start_instance().await, rig.start_instance().await, rig.start_instance().await];
        rig.withdraw(&stopping);
        closed.close_port().await;
        for _ in 0..3 {
            assert_eq!(status_of(&rig.ask(POST).await), 200);
        }
        assert_eq!([&stopping, &serving].map(|instance| instance.requests.load(Relaxed)), [0, 3]);
        for (method, tries) in [("POST", 1), ("PUT", 3)] {
            let before = serving.requests.load(Relaxed);
            let response = rig.ask(&POST.replace("POST /echo", &format!("{method} /crash"))).await;
            assert_eq!((status_of(&response), serving.requests.load(Relaxed) - before), (502, tries), "{method}");
        }
    }
}

#[tokio::test]
async fn a_request_waits_for_the_first_instance_and_is_counted_as_demand_meanwhile() {
    for rig in both(&Route { requests_max: Some(1), ..public() }) {
        let start = async {
            rig.waiting().wait_for(|waiting| *waiting == 1).await.unwrap();
            assert_eq!(status_of(&rig.ask(POST).await), 503, "one request is open");
            rig.start_instance().await
        };
        let (response, _) = tokio::join!(rig.ask(POST), start);
        assert_eq!((status_of(&response), *rig.waiting().borrow()), (200, 0));
    }
    let response = Rig::new(NEAR, Route { wait_ms: 1, ..public() }).ask(POST).await;
    assert!(status_of(&response) == 503 && response.contains("retry-after: 1\r\n"), "{response}");
}

#[tokio::test]
async fn a_request_stops_waiting_when_its_service_is_paused() {
    let rig = Rig::new(NEAR, public());
    let pause = async {
        rig.waiting().wait_for(|waiting| *waiting == 1).await.unwrap();
        rig.pause();
    };
    let (response, ()) = tokio::join!(rig.ask(POST), pause);
    assert!(status_of(&response) == 503 && response.contains("is paused"), "{response}");
}

#[tokio::test]
async fn events_are_passed_on_as_they_come_until_the_client_leaves_or_its_token_is_revoked() {
    for rig in both(&Route::default()) {
        rig.start_instance().await;
        for is_revoked in [false, true] {
            let mut client = rig.connect();
            let request = "GET /events HTTP/1.1\r\nhost: a\r\nauthorization: Bearer quorla-token_ann\r\n\r\n";
            client.write_all(request.as_bytes()).await.unwrap();
            read_until(&mut client, "data: first").await;
            assert_eq!(*rig.admitted().borrow(), 1);
            if is_revoked {
                rig.revoke();
                assert!(!read_until(&mut client, "the connection is closed").await.ends_with("0\r\n\r\n"));
            }
            drop(client);
            rig.admitted().wait_for(|open| *open == 0).await.unwrap();
        }
    }
}

#[tokio::test]
async fn a_websocket_carries_bytes_both_ways_and_counts_as_open_until_it_ends() {
    for rig in both(&Route::default()) {
        rig.start_instance().await;
        let mut client = rig.connect();
        let request = "GET /socket HTTP/1.1\r\nhost: a\r\nconnection: Upgrade\r\nupgrade: websocket\r\n\
                       sec-websocket-protocol: quorla-token_ann\r\n\r\n";
        client.write_all(request.as_bytes()).await.unwrap();
        let head = read_until(&mut client, "\r\n\r\n").await;
        assert!(status_of(&head) == 101 && head.contains("sec-websocket-protocol: quorla-token_ann"), "{head}");
        client.write_all(b"ping").await.unwrap();
        assert_eq!((read_until(&mut client, "ping").await.as_str(), *rig.admitted().borrow()), ("ping", 1));
        client.shutdown().await.unwrap();
        assert_eq!(client.read(&mut [0]).await.unwrap(), 0);
        rig.admitted().wait_for(|open| *open == 0).await.unwrap();
        let to_http2 = request.replace("upgrade: websocket", "upgrade: h2c");
        assert_ne!(status_of(&rig.ask(&to_http2).await), 101);
    }
}

#[tokio::test]
async fn a_stream_without_a_token_ends_when_its_route_stops_being_public() {
    let rig = Rig::new(NEAR, public());
    rig.start_instance().await;
    let mut client = rig.connect();
    client.write_all(b"GET /events HTTP/1.1\r\nhost: a\r\n\r\n").await.unwrap();
    read_until(&mut client, "data: first").await;
    rig.set_route(Route { strip_path: true, ..public() });
    tokio::task::yield_now().await;
    assert_eq!(*rig.admitted().borrow(), 1);
    rig.set_route(Route::default());
    rig.admitted().wait_for(|open| *open == 0).await.unwrap();
}

#[tokio::test]
async fn a_client_stays_on_its_instance_until_that_leaves() {
    let get = |header: &str| format!("GET /echo HTTP/1.1\r\nhost: a\r\n{header}\r\n\r\n");
    let cookie_in = |response: &str| Some(response.split_once("set-cookie: ")?.1.split_once(';')?.0.to_owned());
    for affinity in [RouteAffinity::Cookie, RouteAffinity::Header("X-Session".to_owned())] {
        let rig = Rig::new(FAR, Route { affinity: Some(affinity.clone()), ..public() });
        let all = [rig.start_instance().await, rig.start_instance().await, rig.start_instance().await];
        let cookie = cookie_in(&rig.ask(&get("x-session: 7")).await);
        assert_eq!(cookie.is_some(), affinity == RouteAffinity::Cookie);
        let request = get(&cookie.as_ref().map_or("x-session: 7".to_owned(), |it| format!("cookie: quorla-ä=1; {it}")));
        let counts = || all.iter().map(|it| it.requests.load(Relaxed)).filter(|count| *count > 0).collect::<Vec<_>>();
        for _ in 0..5 {
            let response = rig.ask(&request).await;
            assert!(status_of(&response) == 200 && !response.contains("quorla-instance"), "{response}");
        }
        assert_eq!(counts(), [6]);
        rig.withdraw(all.iter().find(|instance| instance.requests.load(Relaxed) > 0).unwrap());
        for _ in 0..6 {
            let renewed = cookie_in(&rig.ask(&request).await);
            assert!(renewed.is_some() == cookie.is_some() && (cookie.is_none() || renewed != cookie));
        }
        assert_eq!(counts(), [6, 6], "also a client that keeps its first cookie has one instance");
    }
}

#[tokio::test]
async fn a_request_that_cannot_be_read_gets_a_problem_document() {
    let rig = Rig::new(NEAR, public());
    for (headers, status, code) in [
        (format!("cookie: {}\r\n", "x".repeat(100_000)), 431, "limit_exceeded"),
        ("a: b\r\n".repeat(101), 431, "limit_exceeded"),
        ("a b\r\n".to_owned(), 400, "invalid_request"),
    ] {
        let response = rig.ask(&format!("GET / HTTP/1.1\r\nhost: a\r\n{headers}\r\n")).await;
        let problem: serde_json::Value = serde_json::from_str(body_of(&response)).unwrap();
        assert_eq!((status_of(&response), problem["code"].as_str()), (status, Some(code)));
    }
}

#[tokio::test]
async fn each_limit_of_a_route_has_its_status() {
    let short = Route { timeout_ms: 20, body_bytes_max: 4, ..public() };
    let chunked = "POST /echo HTTP/1.1\r\nhost: a\r\ntransfer-encoding: chunked\r\n\r\n3\r\nabc\r\n";
    for (route, request, status) in [
        (&short, "GET /never HTTP/1.1\r\nhost: a\r\n\r\n", 504),
        (&short, &POST.replace("/echo", "/never"), 504),
        (&short, &POST.replace("length: 2", "length: 5"), 413),
        (&short, &format!("{chunked}2\r\nde\r\n0\r\n\r\n"), 413),
        (&Route { idle_timeout_ms: 20, ..public() }, chunked, 408),
    ] {
        for rig in both(route) {
            rig.start_instance().await;
            assert_eq!(status_of(&rig.ask(request).await), status, "{request}");
        }
    }
    for rig in both(&Route { idle_timeout_ms: 20, ..public() }) {
        rig.start_instance().await;
        let cut = rig.ask("GET /events HTTP/1.1\r\nhost: a\r\n\r\n").await;
        assert!(status_of(&cut) == 200 && !cut.ends_with("0\r\n\r\n"), "{cut}");
    }
}

#[tokio::test]
async fn a_listed_origin_gets_its_preflight_without_a_token_and_can_read_refusals() {
    let rate = "1/h".parse().ok();
    let rig = Rig::new(NEAR, Route { origins: vec!["https://a.com".to_owned()], rate, ..Route::default() });
    rig.start_instance().await;
    let preflight =
        "OPTIONS / HTTP/1.1\r\nhost: a\r\norigin: https://a.com\r\naccess-control-request-method: PUT\r\n\r\n";
    let request =
        "GET /echo HTTP/1.1\r\nhost: a\r\norigin: https://a.com\r\nauthorization: Bearer quorla-token_ann\r\n\r\n";
    for (request, status, is_allowed) in [
        (preflight, 204, true),
        (&preflight.replace("a.com", "b.com"), 204, false),
        (&request.replace("ann", "wrong"), 401, true),
        (request, 200, true),
        (request, 429, true),
    ] {
        let response = rig.ask(request).await;
        assert_eq!((status_of(&response), response.contains("allow-origin: https://a.com")), (status, is_allowed));
    }
}

#[tokio::test]
async fn a_job_reaches_only_the_services_of_its_team_by_name() {
    let rig = Rig::new(FAR, Route::default());
    rig.start_instance().await;
    let get = async |path: &str| rig.ask_as_job(&format!("GET {path} HTTP/1.1\r\nhost: a\r\n\r\n")).await;
    let response = get("/own/web/echo?q").await;
    assert!(
        body_of(&response).starts_with("GET /echo?q\n") && response.contains("quorla-caller-role: job"),
        "{response}"
    );
    assert!(!response.contains("/own"), "the key stays with its job");
    for (sent, seen) in [("/x", "/own/web/x"), ("http://a/x", "/own/web/x"), ("http://ab/x", "http://ab/x")] {
        let response = get(&format!("/own/web/moved?{sent}")).await;
        assert!(response.contains(&format!("location: {seen}\r\n")), "{response}");
    }
    for (path, status) in [("/own/other/", 404), ("/foreign/web/echo", 404), ("/wrong/web/echo", 401), ("/", 401)] {
        assert_eq!(status_of(&get(path).await), status, "{path}");
    }
}

#[tokio::test]
async fn a_caller_beyond_its_own_rate_takes_nothing_from_that_of_the_route() {
    let rig = Rig::new(NEAR, Route { rate_each: "1/h".parse().ok(), rate: "2/h".parse().ok(), ..Route::default() });
    rig.start_instance().await;
    for (token, status) in [("ann", 200), ("ann", 429), ("ann", 429), ("viewer", 200)] {
        let request = format!("GET /echo HTTP/1.1\r\nhost: a\r\nauthorization: Bearer quorla-token_{token}\r\n\r\n");
        assert_eq!(status_of(&rig.ask(&request).await), status, "{token}");
    }
}

#[tokio::test]
async fn the_log_has_callers_instances_and_clients_that_left_but_no_tokens() {
    let rig = Rig::new(NEAR, Route::default());
    rig.start_instance().await;
    let get = |path: &str| format!("GET {path} HTTP/1.1\r\nhost: a\r\nauthorization: Bearer quorla-token_ann\r\n\r\n");
    rig.ask(&get("/a/quorla-token_ann?key=1")).await;
    rig.ask(&get("/crash")).await;
    rig.ask(POST).await;
    rig.ask_as_job(&get("/own/web/b")).await;
    assert_eq!(body_of(&rig.ask(&get("/.quorla/jobs/signed")).await), "of the node");
    let mut client = rig.connect();
    client.write_all(get("/never").as_bytes()).await.unwrap();
    rig.admitted().wait_for(|open| *open == 1).await.unwrap();
    drop(client);
    rig.admitted().wait_for(|open| *open == 0).await.unwrap();
    let shown = |one: quorla_api::LoggedRequest| {
        format!("{} {} {:?} {:?} {}", one.status, one.path, one.caller, one.code, one.instance.is_some())
    };
    let expected = [
        r#"200 /a/[token] Some("ann ä") None true"#,
        r#"502 /crash Some("ann ä") Some("instance_failed") true"#,
        r#"401 /echo None Some("unauthorized") false"#,
        r#"200 /b Some("ann ä") None true"#,
        r#"499 /never Some("ann ä") None true"#,
    ];
    assert_eq!(rig.log(false).into_iter().map(shown).collect::<Vec<_>>(), expected);
    for _ in 0..=quorla_api::limits::SERVICE_REQUESTS_KEPT {
        rig.ask(&get("/echo")).await;
    }
    assert_eq!([true, false].map(|only_errors| rig.log(only_errors).len()), [3, 203]);
}
