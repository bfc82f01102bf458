"""grants.py URI TABLE [USER]: prints a metastore table's owner and grants as JSON. With USER, it first grants SELECT. Spark can do neither."""

import json
import sys

from hive_metastore import ttypes
from pyiceberg.catalog.hive import _HiveClient

uri, name, *users = sys.argv[1:]
database, table = name.split(".")
with _HiveClient(uri) as client:
    subject = ttypes.HiveObjectRef(ttypes.HiveObjectType.TABLE, database, table)
    for user in users:
        select = ttypes.PrivilegeGrantInfo("SELECT", 0, "admin", ttypes.PrincipalType.USER, True)
        client.grant_privileges(ttypes.PrivilegeBag([ttypes.HiveObjectPrivilege(subject, user, ttypes.PrincipalType.USER, select)]))
    listed = client.list_privileges(None, None, subject)
    grants = sorted((one.principalName, one.grantInfo.privilege, one.grantInfo.grantor, one.grantInfo.grantOption) for one in listed)
    print(json.dumps({"owner": client.get_table(database, table).owner, "grants": grants}))
