import type { Step } from '../cases/case.ts'

/** An image and a command that runs until its stop signal, and then ends at once. */
export const RUN = `busybox sh -c 'trap "exit 0" TERM; sleep 9999 & wait'`

/** Changes a host's labels, also while others change it: the CLI sends back what it has read. */
export function labelled(host: string, change: string): Step {
  return { line: `node update ${change} ${host}`, until: /^h\d/, quiet: true }
}

/** Asks until every line of the output matches, `count` of them. */
export function untilLines(line: string, each: RegExp, count: number): Step {
  return { line, until: new RegExp(`^(?:${each.source}(?:\\n|$)){${count}}$`), sorted: true }
}

/** Waits until a service has so many tasks, all of them running, and compares their names. */
export function untilRunning(service: string, count: number): Step {
  return untilLines(
    `service ps -f desired-state=running --format '{{.Name}} {{.CurrentState}}' ${service}`,
    /\S+ Running <ago>/,
    count,
  )
}

/** Waits until the newest tasks say why they are where they are. */
export function untilTasks(service: string, said: RegExp): Step {
  return {
    line: `service ps --no-trunc --format '{{.Name}} {{.DesiredState}} {{.CurrentState}} {{.Error}}' ${service}`,
    until: said,
    sorted: true,
  }
}

/** The addresses that a name has inside a task on a host. */
export function resolves(on: number, task: string, name: string): Step {
  return { on, line: `exec @${task} nslookup -type=a ${name}`, only: /^Name:.*|^Address: .*|can't find.*/ }
}
