#!/usr/bin/env bash
# As RUSTC_WORKSPACE_WRAPPER, this runs clippy's lints while our crates are compiled. A clean build then needs no separate
# pass of `cargo clippy` over all dependencies. Warnings are errors.
#
# It needs bash: dash drops variables with a hyphen in their name, such as cargo's CARGO_BIN_EXE_quorla-remote.
#
# Huge pages make the compiler about a tenth faster in a virtual machine.
export MALLOC_CONF=thp:always,metadata_thp:always
exec clippy-driver "$@" --deny warnings
