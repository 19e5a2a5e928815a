/** `/`: introduces the node and links to its routes, as a page for people and as JSON for programs. */
import type { Context } from 'hono'
import { html, raw } from 'hono/html'
import { isLoopback } from '../../config/endpoint.ts'
import type { Route } from '../gateway/route.ts'
import { type Health, unready } from './health.ts'
import { responses } from './schemas.ts'

export interface Home extends Pick<Health, 'node' | 'notReady'> {
  readonly cluster: string
  /** The status page of the whole cluster, if one is known. */
  readonly statusPage: string | undefined
  /** Whether the node has the shop's services. */
  readonly shop: boolean
  /** The node requires a token, so this route, which needs none, tells no more than `/readyz`. */
  readonly isPrivate?: boolean
}

export function homeRoute(home: Home): Route {
  return {
    method: 'GET',
    path: '/',
    tag: 'operations',
    operationId: 'getNode',
    summary: 'Get an overview of the node, with the status code of /readyz',
    result: responses.home,
    answers: {
      200: 'The node is ready. Unless the node requires a token, browsers receive an HTML page, even if it is not.',
      503: 'The node is not ready.',
    },
    page: true,
    probe: true,
    handle: c => {
      c.header('Vary', 'Accept')
      const why = home.notReady()
      if (!home.isPrivate && wantsPage(c)) return c.html(page(home, why, new URL(c.req.url)))
      if (why !== undefined) return unready(c, why)
      const { cluster, node, statusPage } = home
      if (home.isPrivate) return c.json({ status: 'ready', node: node.node })
      const places = { routes: '/openapi.json', metrics: '/metrics', ...(statusPage ? { statusPage } : {}) }
      return c.json({ status: 'ready', cluster, node: node.node, ...places })
    },
  }
}

/** Browsers ask for HTML by name; `curl` and probes accept anything. */
function wantsPage(c: Context): boolean {
  return c.req.method === 'GET' && /\btext\/html\b/i.test(c.req.header('accept') ?? '')
}

const style = `
  :root { color-scheme: light dark; --passing: #7a4a00; --ready: #00602b; font: 16px/1.5 system-ui, sans-serif; }
  @media (prefers-color-scheme: dark) { :root { --passing: #ffc35c; --ready: #7ddc9b; } }
  body { max-width: 46rem; margin: 2rem auto; padding: 0 1rem; }
  .state { font-weight: 700; border: 1px solid; border-radius: .3rem; padding: 0 .4rem; }
  .ready { color: var(--ready); }
  .passing { color: var(--passing); }
  pre { border: 1px solid #8884; border-radius: .3rem; padding: .8rem 1rem; overflow-x: auto; }
  code { overflow-wrap: anywhere; }
  li { margin: .2rem 0; }`

function page({ cluster, node, statusPage, shop }: Home, why: string | undefined, at: URL) {
  return html`<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8"><meta name="viewport" content="width=device-width, initial-scale=1">
<title>Node ${node.node} of ${cluster}</title><link rel="icon" href="data:,">
<style>${raw(style)}</style>
</head>
<body>
<h1>Node ${node.node}</h1>
<p>${stateOf(why)}</p>
<p>One node of the Synod cluster <strong>${cluster}</strong>: durable keys, atomic transactions${shop ? ', and a shop built on them' : ''}.
Clients connect over HTTP, and can send any request to any node.</p>
<h2>Links</h2>
<ul>
${statusPage === undefined ? '' : html`<li><a href="${seenFrom(at, statusPage)}">Cluster dashboard</a>: nodes, leaders and health</li>`}
<li><a href="/openapi.json">HTTP API</a>, as an OpenAPI document</li>
<li><a href="/metrics">Metrics</a>, for Prometheus</li>
</ul>
<h2>Example requests</h2>
<pre><code>curl -X PUT ${at.origin}/kv/kv/greeting -d '"hello"'
curl ${at.origin}/kv/kv/greeting${shop ? `\ncurl -X POST ${at.origin}/payment/create_user` : ''}</code></pre>
</body>
</html>`
}

function stateOf(why: string | undefined) {
  if (why === undefined) return html`<span class="state ready">ready</span> This node is serving requests.`
  return html`<span class="state passing">not ready</span> Reason: ${why}.`
}

/** The launcher's 127.0.0.1 is this machine, whatever name the browser uses for it. */
function seenFrom(at: URL, statusPage: string): string {
  const url = new URL(statusPage)
  if (isLoopback(url.hostname.replace(/^\[|\]$/g, ''))) url.hostname = at.hostname
  return url.href
}
