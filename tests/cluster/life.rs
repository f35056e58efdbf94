//! A cluster's whole life under a steady load, on machines with addresses of their own (R1, R25, I1, I3, I13).

use quorla_client::{DrainTerms, JobRequest, MemberRole, MemberView, RemovalTerms};
use quorla_tests::eventually::eventually_holds;
use quorla_tests::site::Site;
use quorla_tests::size::sized;
use quorla_tests::steady::Steady;
use quorla_tests::verdict;

/// How many submits a second; `make prove-life` has more.
const RATE: &str = "QUORLA_LIFE_RATE";

#[tokio::test]
async fn a_cluster_grows_loses_two_voters_for_good_moves_and_shrinks_and_nothing_is_lost() {
    let impatient = [("LEASE__TTL", "3s"), ("LEASE__SKEW", "500ms"), ("CLUSTER__REPLACE_AFTER", "5s")];
    let Some(mut site) = Site::start_told(3, &impatient).await else { return };
    let rate = std::env::var(RATE).map_or(sized(10, 40), |rate| rate.parse().expect("a number of submits"));
    let steady = Steady::start(&site.client, rate, &JobRequest::new(["true"]));

    for _ in 0..4 {
        site.grow().await;
    }
    steady.tell("three nodes become seven");
    five_vote(&mut site, &steady).await;
    let stay = two_die_for_good(&mut site, &steady).await;
    for position in &stay {
        site.machine(*position).node.stop().await.unwrap();
        site.renumber(*position);
        site.start_node(*position).await;
        site.all_vote().await;
    }
    steady.tell("every node moves to another address, one after the other");
    two_leave(&mut site, &stay).await;
    steady.tell("two of five nodes leave");

    let (acknowledged, errors) = steady.stop().await;
    assert!(errors.is_empty(), "a patient client gets through: {errors:?}");
    verdict::all_have_one_result(&site.client, &acknowledged).await;
    site.replicas_agree().await;
    eprintln!("{} jobs at {rate} a second: each has one result, and the replicas agree", acknowledged.len());
    site.stop().await;
}

async fn five_vote(site: &mut Site, steady: &Steady) {
    site.client.set_voters(5, None).await.unwrap();
    site.orders.voters = 5;
    site.all_vote().await;
    steady.tell("three voters become five");
}

/// The leader and another voter at the same time; gives the positions of who is left.
async fn two_die_for_good(site: &mut Site, steady: &Steady) -> Vec<usize> {
    let members = site.client.members().await.unwrap().members;
    let with = |role: MemberRole| members.iter().find(move |member: &&MemberView| member.role == role).unwrap();
    let lost = [with(MemberRole::Leader), with(MemberRole::Voter)].map(|member| site.position(&member.node));
    for position in lost {
        site.machine(position).node.kill().await.unwrap();
    }
    eventually_holds("five others vote", async || {
        let members = site.client.members().await.map(|view| view.members).unwrap_or_default();
        let voters: Vec<usize> =
            members.iter().filter(|member| member.role.votes()).map(|member| site.position(&member.node)).collect();
        voters.len() == 5 && lost.iter().all(|position| !voters.contains(position))
    })
    .await;
    for position in lost {
        let name = site.machine(position).node.name.clone();
        let remove = async || site.client.remove_node(&name, RemovalTerms::default(), None).await.is_ok();
        eventually_holds("it is removed", remove).await;
    }
    steady.tell("the leader and another voter die and are replaced");
    (0..7).filter(|position| !lost.contains(position)).collect()
}

async fn two_leave(site: &mut Site, stay: &[usize]) {
    site.client.set_voters(3, None).await.unwrap();
    site.orders.voters = 3;
    for position in &stay[..2] {
        let name = site.machine(*position).node.name.clone();
        let terms = DrainTerms { leaves: true, deadline_ms: Some(0), ..DrainTerms::default() };
        site.client.drain_node_on(&name, terms, None).await.unwrap();
        eventually_holds("it has no vote", async || {
            let votes = |member: &MemberView| member.node == name && member.role.votes();
            site.client.members().await.is_ok_and(|view| !view.members.iter().any(votes))
        })
        .await;
        site.all_vote().await;
        site.client.wait_for_drained(&name, None).await.unwrap();
        site.machine(*position).node.stop().await.unwrap();
        eventually_holds("it is forgotten", async || {
            site.client.nodes().await.is_ok_and(|nodes| nodes.iter().all(|node| node.name != name))
        })
        .await;
    }
    site.all_vote().await;
}
