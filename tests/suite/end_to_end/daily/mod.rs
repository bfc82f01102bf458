//! The command line as people use it every day: in a shell, 100 columns wide, following what it prints.

mod bottleneck;
mod first_table;
mod grammar;
mod guides;
mod journey;
mod reading;
mod sessions;
mod sixty_tables;
mod stories;
mod terminal;
mod tutorial;
