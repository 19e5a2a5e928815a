# Values that meet the production checklist. Copy this file, and set your own image, region, bucket and recipient.
image: { repository: registry.example.org/synod, tag: 0.9.0 }
objectStorage: { credentialsSecret: synod-bucket, region: eu-west-1 }
backup:
  url: s3://example-backups/synod
  recipients: [age1yourpublickey] # nodes reject this placeholder
restore: { auto: true, identitySecret: synod-identity }
rolloutPolicy: true # needs cluster-wide permissions
monitoring: { enabled: true }
dashboard: { enabled: true }
