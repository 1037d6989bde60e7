import type { Scenario } from '../cases/case.ts'
import { untilLines, untilTasks } from './steps.ts'

const REPLICAS = "service ls --format '{{.Name}} {{.Mode}} {{.Replicas}}' -f name="

export const JOB_CASES: readonly Scenario[] = [
  {
    name: 'a job runs its number of completions, and again when it is forced',
    steps: [
      'service create -d --name ~job --mode replicated-job --replicas 3 --max-concurrent 2 busybox echo done',
      { line: `${REPLICAS}~job`, until: /3\/3 completed/ },
      { line: 'service logs --raw ~job', until: /^(done\n?){3}$/ },
      untilLines("service ps --format '{{.DesiredState}} {{.CurrentState}}' ~job", /Complete Complete <ago>/, 3),
      'service update -d --force ~job',
      { line: "service inspect --format '{{.JobStatus.JobIteration.Index}}' ~job", until: /\d/ },
      { line: `${REPLICAS}~job`, until: /3\/3 completed/ },
    ],
  },
  {
    name: 'a global job runs once on each host that meets its constraint',
    steps: [
      'service create -d --name ~job --mode global-job --constraint node.hostname!=h1 busybox hostname',
      untilLines("service ps --format '{{.Node}} {{.CurrentState}}' ~job", /h\d Complete <ago>/, 2),
      { line: `${REPLICAS}~job`, until: /completed/ },
    ],
  },
  {
    name: 'a failed task of a job is tried again, as often as its policy says',
    steps: [
      'service create -d --name ~job --mode replicated-job --restart-max-attempts 1 --restart-delay ' +
        '100ms busybox false',
      untilTasks('~job', /(?:Failed <ago>[^]*){2}/),
      'service create -d --name ~once --mode replicated-job --restart-condition none busybox false',
      untilTasks('~once', /Failed <ago>/),
      { line: `${REPLICAS}~`, sorted: true },
    ],
  },
  {
    name: 'jobs take no settings of updates, and stay jobs',
    steps: [
      'service create -d --name ~job --mode replicated-job --update-delay 1s busybox true',
      'service create -d --name ~job --mode replicated-job --rollback-delay 1s busybox true',
      'service create -d --name ~job --mode global-job --replicas 2 busybox true',
      'service create -d --name ~job --mode replicated --max-concurrent 2 busybox true',
      'service create -d --name ~job --mode bogus busybox true',
      'service create -d --name ~job --mode replicated-job --replicas 0 busybox true',
      "service inspect --format '{{json .Spec.Mode}}' ~job",
    ],
  },
]
