import type { Scenario } from '../cases/case.ts'
import { labelled, RUN, untilLines, untilRunning, untilTasks } from './steps.ts'

export const PLACEMENT_CASES: readonly Scenario[] = [
  {
    name: 'a host takes no more tasks of a service than it may',
    steps: [
      `service create -d --name ~web --replicas 4 --replicas-max-per-node 1 ${RUN}`,
      {
        line: "service ps --no-trunc --format '{{.DesiredState}} {{.CurrentState}} {{.Error}}' ~web",
        until: /no suitable node[^]*(?:Running Running <ago>\s*){3}$/,
        sorted: true,
      },
      { line: "service ls -f name=~web --format '{{.Replicas}}'", until: /^3/ },
      { line: "service ps --format 'on {{.Node}}' ~web", sorted: true },
    ],
  },
  {
    name: 'what no host has room for waits, and says so',
    steps: [
      `service create -d --name ~big --reserve-memory 4000g ${RUN}`,
      `service create -d --name ~cpu --reserve-cpu 900 ${RUN}`,
      `service create -d --name ~gpu --generic-resource gpu=1 ${RUN}`,
      ...['~big', '~cpu', '~gpu'].map(name => untilTasks(name, /no suitable node/)),
    ],
  },
  {
    name: 'two tasks cannot have one port of a host',
    steps: [
      'service create -d --name ~web --replicas 2 --constraint node.hostname==h2 ' +
        `--publish mode=host,published=18010,target=80 ${RUN}`,
      {
        line: "service ps --no-trunc --format '{{.CurrentState}} {{.Error}}' ~web",
        until: /no suitable node[^]*Running <ago>/,
        sorted: true,
      },
    ],
  },
  {
    name: 'tasks are spread over the values of a label first',
    steps: [
      ...['h1 a', 'h2 b', 'h3 b'].map(pair => {
        const [host = '', zone] = pair.split(' ')
        return labelled(host, `--label-add ~zone=${zone}`)
      }),
      `service create -d --name ~web --replicas 8 --placement-pref spread=node.labels.~zone ${RUN}`,
      untilLines("service ps --format '{{.Node}} {{.CurrentState}}' ~web", /h\d Running <ago>/, 8),
      ...['h1', 'h2', 'h3'].map(host => labelled(host, '--label-rm ~zone')),
    ],
  },
  {
    name: 'a task leaves a host that no longer meets its constraint',
    steps: [
      labelled('h2', '--label-add ~kind=ssd'),
      `service create -d --name ~db --constraint node.labels.~kind==ssd ${RUN}`,
      untilRunning('~db', 1),
      labelled('h3', '--label-add ~kind=ssd'),
      labelled('h2', '--label-add ~kind=hdd'),
      untilLines(
        "service ps -f desired-state=running --format '{{.Node}} {{.CurrentState}}' ~db",
        /h3 Running <ago>/,
        1,
      ),
      untilTasks('~db', /Rejected/),
      labelled('h2', '--label-rm ~kind'),
      labelled('h3', '--label-rm ~kind'),
    ],
  },
  {
    name: 'constraints name roles, hosts, platforms and what must not be',
    steps: [
      `service create -d --name ~a --constraint node.role==worker ${RUN}`,
      `service create -d --name ~b --constraint node.role!=worker --constraint node.hostname!=h1 ${RUN}`,
      `service create -d --name ~c --constraint node.platform.os==LINUX --constraint node.ip==10.99.0.3 ${RUN}`,
      `service create -d --name ~d --constraint node.nosuch==x ${RUN}`,
      ...['~a', '~b', '~c'].map(name =>
        untilLines(`service ps --format '{{.Node}} {{.CurrentState}}' ${name}`, /h\d Running <ago>/, 1),
      ),
      untilTasks('~d', /no suitable node/),
      ...['node.role=worker', 'node role==worker', 'node.role==w&rker'].map(
        constraint => `service create -d --name ~e --constraint '${constraint}' busybox`,
      ),
    ],
  },
]
