<configuration>
  <!-- Everything lies in the working folder. -->
  <property><name>javax.jdo.option.ConnectionURL</name><value>jdbc:derby:memory:metastore</value></property>
  <property><name>hive.metastore.warehouse.dir</name><value>file:${user.dir}/warehouse/managed</value></property>
  <property><name>hive.metastore.warehouse.external.dir</name><value>file:${user.dir}/warehouse/external</value></property>
  <property><name>hive.exec.scratchdir</name><value>${user.dir}/scratch</value></property>
  <property><name>hadoop.tmp.dir</name><value>${user.dir}/hadoop</value></property>
  <property><name>mapreduce.jobtracker.staging.root.dir</name><value>${user.dir}/staging</value></property>
  <!-- Transactions; compaction runs when a test says so. -->
  <property><name>hive.metastore.client.capabilities</name><value>HIVEFULLACIDREAD,HIVEFULLACIDWRITE,HIVEMANAGEDINSERTREAD,HIVEMANAGEDINSERTWRITE,HIVEBUCKET2,EXTREAD,EXTWRITE</value></property>
  <property><name>hive.support.concurrency</name><value>true</value></property>
  <property><name>hive.txn.manager</name><value>org.apache.hadoop.hive.ql.lockmgr.DbTxnManager</value></property>
  <property><name>hive.lock.numretries</name><value>3</value></property>
  <property><name>hive.compactor.gather.stats</name><value>false</value></property>
  <property><name>hive.compactor.cleaner.retention.time.seconds</name><value>0s</value></property>
  <property><name>hive.exec.dynamic.partition.mode</name><value>nonstrict</value></property>
  <!-- Jobs run in this process, with as little around them as possible. -->
  <property><name>hive.execution.engine</name><value>mr</value></property>
  <property><name>mapreduce.framework.name</name><value>local</value></property>
  <property><name>hive.exec.submit.local.task.via.child</name><value>false</value></property>
  <property><name>hive.auto.convert.join</name><value>false</value></property>
  <property><name>hive.input.format</name><value>org.apache.hadoop.hive.ql.io.HiveInputFormat</value></property>
  <property><name>mapreduce.input.fileinputformat.input.dir.recursive</name><value>true</value></property>
  <property><name>hive.exec.counters.pull.interval</name><value>20</value></property>
  <property><name>mapreduce.client.completion.pollinterval</name><value>20</value></property>
  <property><name>mapreduce.task.io.sort.mb</name><value>4</value></property>
  <property><name>hive.merge.mapfiles</name><value>false</value></property>
  <property><name>hive.cbo.enable</name><value>false</value></property>
  <property><name>hive.stats.autogather</name><value>false</value></property>
  <property><name>hive.stats.column.autogather</name><value>false</value></property>
  <property><name>hive.query.results.cache.enabled</name><value>false</value></property>
  <property><name>hive.query.reexecution.enabled</name><value>false</value></property>
  <property><name>hive.metastore.execute.setugi</name><value>false</value></property>
  <property><name>hive.metastore.client.cache.v2.enabled</name><value>false</value></property>
</configuration>
