/** A change to each of the chart's values, for `--set`. The shell fills in the variables. */

const PREFERRED = 'affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution[0]';

/** Groups of changes that work. Each rollout takes time, so independent values change together. */
export const ACCEPTED: Readonly<Record<string, readonly string[]>> = {
  'objects beside the pods': [
    'service.type=NodePort,service.annotations.a=b,podDisruptionBudget.enabled=false',
    'serviceMonitor.enabled=true,serviceMonitor.interval=1m,serviceMonitor.labels.a=b',
    'prometheusRule.enabled=true,prometheusRule.labels.a=b',
    'dashboard.enabled=true,dashboard.labels.a=b,dashboard.annotations.a=b',
    'networkPolicy.enabled=true,networkPolicy.extraIngress[0].ports[0].port=53',
    'networkPolicy.clients[0].ipBlock.cidr=10.0.0.0/8',
    'networkPolicy.metrics[0].ipBlock.cidr=10.0.0.0/8',
    'tasks.podLabels.a=b,tasks.podAnnotations.a=b,tasks.resources.requests.cpu=10m',
    'tls.extraHosts={kv.example.org},minReadySeconds=1',
  ],
  'the pods, and backups to a claim': [
    'image.repository=localhost/other,image.tag=v1,image.digest=$DIGEST,image.pullPolicy=Never',
    'imagePullSecrets[0].name=pull,priorityClassName=high,serviceAccountName=own',
    'antiAffinity=none,zoneSpread=none,nodeSelector.disk=ssd,tolerations[0].operator=Exists',
    `${PREFERRED}.weight=1,${PREFERRED}.preference.matchExpressions[0].key=disk`,
    `${PREFERRED}.preference.matchExpressions[0].operator=Exists`,
    'topologySpreadConstraints[0].maxSkew=1,topologySpreadConstraints[0].topologyKey=disk',
    'topologySpreadConstraints[0].whenUnsatisfiable=DoNotSchedule',
    'resources.limits.memory=1Gi,startupTimeoutSeconds=600,shutdownDelaySeconds=4',
    'podSecurityContext.supplementalGroups={7},securityContext.readOnlyRootFilesystem=false',
    'commonLabels.a=b,commonAnnotations.a=b,podLabels.c=d,podAnnotations.c=d',
    'extraVolumes[0].name=logs,extraVolumes[0].emptyDir.medium=Memory',
    'extraVolumeMounts[0].name=logs,extraVolumeMounts[0].mountPath=/logs',
    'extraEnv[0].name=TZ,extraEnv[0].value=UTC,config.audit-log=/logs/audit',
    'backup.existingClaim=backups',
  ],
  'the credentials, and backups to S3': [
    'podSecurityContext.runAsUser=7,podSecurityContext.fsGroup=7',
    'tls.existingSecret=own-tls,tls.clientCertAuth=true,auth.existingSecret=own-root',
    'backup.target=s3://probe/kvorum?endpoint=$S3,backup.credentialsSecret=s3',
    'backup.recipients={$RECIPIENT},backup.identitySecret=age,backup.autoRestore=true',
  ],
};

/** Changes that are refused before any pod changes, and why. */
export const REFUSED: Readonly<Record<string, RegExp>> = {
  'nameOverride=other': /nameOverride .*cannot be changed/,
  'fullnameOverride=other': /an empty cluster would replace kvorum/,
  'clusterDomain=other.local': /clusterDomain cannot be changed/,
  'tls.enabled=false': /tls.enabled and clusterDomain cannot be changed/,
  'persistence.size=9Gi': /persistence cannot be changed/,
  'persistence.storageClass=other': /persistence cannot be changed/,
  'wal.enabled=true,wal.size=1Gi,wal.storageClass=other': /wal cannot be changed/,
  'podSecurityContext.runAsUser=7': /runAsUser cannot be changed/,
  'securityContext.runAsUser=7': /runAsUser cannot be changed/,
  'enabled=false': /enabled=false has no effect/,
  'forceToken=once': /forceToken has no effect/,
  'gitOps=true': /new CA at each render/,
  'tls.certManager.issuerRef.name=ca': /Error: .*\/etc\/kvorum\/tls/,
  'tls.existingSecret=other-ca': /not signed by a trusted CA/,
  'auth.existingSecret=wrong': /authentication failed/,
  'auth.enabled=false': /user name is empty|permission denied/,
  'backup.autoRestore=false,backup.recipients={age1x}': /Error: .*recipient/,
  'config.audit-log=/missing/audit': /Error: .*\/missing\/audit/,
};

/** The values that helm/cluster.test.ts and extended/helm/recovery.test.ts change. */
export const TESTED_ELSEWHERE = ['replicas', 'forceNewCluster'];
