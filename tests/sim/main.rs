//! The deterministic simulation: runs the real pure steps of ledger, leader, agent and client under injected faults.
//!
//! [`world`] owns the loop; Raft, network, machines and processes are models; invariants watch from outside. The seed
//! determines the whole run, so it can be replayed. `QUORLA_SIM_SEEDS` sets how many seeds run, `QUORLA_SIM_SEED`
//! replays one.

mod agenda;
mod agent;
mod archive;
mod budgets;
mod cached;
mod callers;
mod campaign;
mod census;
mod clock;
mod dice;
mod erasures;
mod faults;
mod invariants;
mod lead;
mod limits;
mod machine;
mod messages;
mod mixed;
mod network;
mod node;
mod orders;
mod planted;
mod pools;
mod processes;
mod programs;
mod raft;
mod receivers;
mod replica;
mod server;
mod services;
mod teams;
mod trace;
mod trips;
mod workload;
mod workspaces;
mod world;
