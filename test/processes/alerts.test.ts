/** Runs the scenarios of deploy/prometheus/alerts.test.yml in promtool: as written, and together with other clusters. */
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { temporaryFolder } from '../../cluster/src/config/tls.fixture.ts'
import { root } from './cluster.fixture.ts'
import { promtool } from './prometheus.fixture.ts'

interface Series {
  readonly series: string
  readonly values: string
}
interface Scenario {
  readonly name: string
  readonly interval: string
  readonly input_series: readonly Series[]
  readonly alert_rule_test: readonly { alertname: string; eval_time: string; exp_alerts?: unknown[] }[]
}
interface ScrapeConfig {
  /** The target labels of a cluster. */
  labels(cluster: string): string
  /** Selects the alerts of production. */
  readonly selector: string
  readonly reportsId?: true
}

const shipped = join(root, 'deploy/prometheus')
const scenarios: readonly Scenario[] = parse(readFileSync(join(shipped, 'alerts.test.yml'), 'utf8')).tests
const singleCluster = scenarios.filter(({ name }) => !name.startsWith('clusters:'))

const configs: Readonly<Record<string, ScrapeConfig>> = {
  'cluster label': { labels: name => `job="synod", cluster="${name}"`, selector: 'cluster="production"' },
  namespace: { labels: name => `job="synod", namespace="${name}"`, selector: 'namespace="production"' },
  job: { labels: name => `job="synod-${name}"`, selector: 'job="synod-production"' },
  ID: {
    labels: name => `job="synod", instance="${name}"`,
    selector: 'cluster="production"',
    reportsId: true,
  },
}
/** Each of these clusters has one value for all its series. Together they would mask any minimum or maximum. */
const otherClusters: Readonly<Record<string, string>> = { low: '0x100', one: '1x100', high: '9000+9000x100' }

function seriesOf(scenario: Scenario, config: ScrapeConfig, cluster: string): readonly Series[] {
  const labels = config.labels(cluster)
  const own = scenario.input_series.map(({ series, values }) => ({
    series: series.replace(/\{(job="synod", )?/, `{${labels}, `),
    values: otherClusters[cluster] ?? values,
  }))
  const info = `synod_cluster_info{${labels}, cluster_id="id-${cluster}", cluster_name="${cluster}"}`
  return config.reportsId ? [...own, { series: info, values: '1x100' }] : own
}

function withOtherClusters(scenario: Scenario, config: ScrapeConfig): object {
  const clusters = ['production', ...Object.keys(otherClusters)]
  return {
    name: scenario.name,
    interval: scenario.interval,
    input_series: clusters.flatMap(cluster => seriesOf(scenario, config, cluster)),
    promql_expr_test: scenario.alert_rule_test.map(({ alertname, eval_time, exp_alerts = [] }) => ({
      expr: `count(ALERTS{alertname="${alertname}", alertstate="firing", ${config.selector}}) or vector(0)`,
      eval_time,
      exp_samples: [{ labels: '{}', value: exp_alerts.length }],
    })),
  }
}

test('the shipped alerts are raised in time, and only then', async () => {
  const { status, output } = await promtool(['test', 'rules', join(shipped, 'alerts.test.yml')])
  expect(status, output).toBe(0)
})

test.for(Object.entries(configs))(
  'a cluster with another %s neither silences nor raises an alert',
  async ([, config]) => {
    const file = join(temporaryFolder(), 'test.yml')
    for (const [interval, group] of Map.groupBy(singleCluster, scenario => scenario.interval)) {
      const tests = group.map(scenario => withOtherClusters(scenario, config))
      const rules = [join(shipped, 'alerts.yml')]
      writeFileSync(file, JSON.stringify({ rule_files: rules, evaluation_interval: interval, tests }))
      const { status, output } = await promtool(['test', 'rules', file])
      expect(status, output).toBe(0)
    }
  },
)
