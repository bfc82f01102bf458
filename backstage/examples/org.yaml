apiVersion: backstage.io/v1alpha1
kind: User
metadata: { name: olga }
spec: { memberOf: [team-podcasts] }
---
apiVersion: backstage.io/v1alpha1
kind: User
metadata: { name: paul }
spec: { memberOf: [team-podcasts-leads] }
---
apiVersion: backstage.io/v1alpha1
kind: User
metadata: { name: vera }
spec: { memberOf: [auditors] }
---
apiVersion: backstage.io/v1alpha1
kind: User
metadata: { name: ivan }
spec: { memberOf: [team-podcasts, interns] }
---
apiVersion: backstage.io/v1alpha1
kind: User
metadata: { name: nora }
spec: { memberOf: [] }
---
apiVersion: backstage.io/v1alpha1
kind: Group
metadata: { name: auditors }
spec: { type: team, children: [] }
---
apiVersion: backstage.io/v1alpha1
kind: Group
metadata: { name: interns }
spec: { type: team, children: [] }
---
apiVersion: backstage.io/v1alpha1
kind: Group
metadata: { name: team-podcasts }
spec: { type: team, children: [] }
---
apiVersion: backstage.io/v1alpha1
kind: Group
metadata: { name: team-podcasts-leads }
spec: { type: team, children: [] }
---
apiVersion: backstage.io/v1alpha1
kind: Group
metadata: { name: team-ads }
spec: { type: team, children: [] }
---
apiVersion: backstage.io/v1alpha1
kind: Group
metadata: { name: team-catalogue }
spec: { type: team, children: [] }
---
apiVersion: backstage.io/v1alpha1
kind: Group
metadata: { name: team-finance }
spec: { type: team, children: [] }
---
apiVersion: backstage.io/v1alpha1
kind: Group
metadata: { name: team-platform }
spec: { type: team, children: [] }
---
apiVersion: backstage.io/v1alpha1
kind: Group
metadata: { name: team-playlists }
spec: { type: team, children: [] }
---
apiVersion: backstage.io/v1alpha1
kind: Group
metadata: { name: team-radio }
spec: { type: team, children: [] }
---
apiVersion: backstage.io/v1alpha1
kind: Group
metadata: { name: team-search }
spec: { type: team, children: [] }
---
apiVersion: backstage.io/v1alpha1
kind: Resource
metadata: { name: episodes-hive, annotations: { skein/dataset: 'legacy:podcasts.episodes' } }
spec: { type: dataset, owner: team-podcasts }
---
apiVersion: backstage.io/v1alpha1
kind: Resource
metadata: { name: episodes-iceberg, annotations: { skein/dataset: 'lake:podcasts.episodes' } }
spec: { type: dataset, owner: team-podcasts }
