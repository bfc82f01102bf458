//! Real nodes against a real kerberised cluster: MIT's KDC, HDFS with two name nodes, a metastore and a Thrift server;
//! and against the transactional tables of Hive 3 and 4.
#![cfg(test)]

mod checking;
mod cluster;
mod faults;
mod files;
mod migrating;
mod transactional;
