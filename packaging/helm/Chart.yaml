apiVersion: v2
name: skein
description: A fleet that migrates Hive tables to Apache Iceberg, and grows and shrinks with its work
version: 0.6.0
appVersion: 0.6.0
kubeVersion: '>=1.27.0-0'
