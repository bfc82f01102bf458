apiVersion: v2
name: skein
description: A fleet that migrates Hive tables to Apache Iceberg, and grows and shrinks with its work
version: 0.7.0
appVersion: 0.7.0
kubeVersion: '>=1.27.0-0'
