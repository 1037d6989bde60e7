import type { Scenario, Step } from '../cases/case.ts'
import { RUN } from './steps.ts'

const SERVE = "busybox sh -c 'hostname >/www/index.html; exec httpd -f -p 80 -h /www'"

function fetched(on: number, port: number): Step {
  const line = `run --rm --network host busybox wget -q -O - http://10.99.0.${on}:${port}/`
  return { on, line, until: /^web-\d/, says: /^web-\d/ }
}

/** Virtual IPs carry no traffic in a Docker Swarm on a kernel without IPVS, so these run on Shoal alone. */
export const MESH_CASES: readonly Scenario[] = [
  {
    name: 'a published port answers on every host, also where no task is',
    onlyShoal: true,
    steps: [
      `service create -d --name ~web -p 18070:80 --constraint node.hostname==h2 --hostname web-{{.Task.Slot}} ${SERVE}`,
      ...[1, 2, 3].map(host => fetched(host, 18070)),
    ],
  },
  {
    name: 'connections to a service by its name are spread over its tasks',
    onlyShoal: true,
    steps: [
      'network create -d overlay ~mesh',
      `service create -d --name ~web --network ~mesh --replicas 2 --hostname web-{{.Task.Slot}} ${SERVE}`,
      `service create -d --name ~app --network ~mesh --constraint node.hostname==h3 ${RUN}`,
      {
        on: 3,
        line:
          "exec @~app.1 sh -c 'for i in 1 2 3 4 5 6; do " +
          'printf "GET / HTTP/1.0\\r\\n\\r\\n" | nc -w 2 ~web 80 | tail -n 1; done | sort -u\'',
        until: /^web-1\nweb-2$/,
        says: /^web-1\nweb-2/,
      },
    ],
  },
]
