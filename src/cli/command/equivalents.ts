/** Shoal's equivalents of docker, Compose, kubectl and heroku commands, for "did you mean" suggestions. */

/**
 * Maps a Shoal command line to the equivalent commands of other tools. Heroku's are written with a space for the colon:
 * `apps create` for `apps:create`.
 */
export const EQUIVALENTS: Readonly<Record<string, string>> = {
  up:
    'deploy, apply, launch, release, redeploy, stack apply, stack create, stack update, apps create, ' +
    'service deploy, compose watch, compose deploy',
  'up --host NAME': 'expose, domains add, domain add, ingress add, ingress create, service expose',
  status: 'health, doctor, check, troubles, cluster-info, cluster status, swarm status',
  info: 'cluster, cluster info, swarm info, swarm inspect, whoami',
  events: 'get events',
  dashboard: 'open, ui, web',
  'machine add USER@HOST': 'init, setup, install, join, node add, node create, node join, cluster create, cluster init',
  'machine restart MACHINE': 'reboot, node reboot, node restart',
  'machine ssh MACHINE': 'node ssh',
  'machine upgrade': 'upgrade, node upgrade, cluster upgrade, machine update',
  'node drain NODE': 'drain, machine drain',
  'node update --availability pause NODE': 'cordon, node cordon, node pause',
  'node update --availability active NODE':
    'uncordon, undrain, node uncordon, node undrain, node activate, node resume',
  'node update --label-add KEY=VALUE NODE': 'label, taint, node label',
  'service ls': 'ls, list, get, deployments',
  'service ps SERVICE': 'pods, tasks, get pods, get pod, get po, get tasks, rollout status',
  'service inspect --pretty SERVICE': 'describe, env, config get, service env',
  'service why SERVICE':
    'why, slow, diagnose, explain, debug, metrics, perf, latency, service stats, service top, service metrics, ' +
    'service diagnose, service explain, service debug, service doctor, service check, service health, service slow, ' +
    'stack why, stack stats, compose why, ingress why, ingress stats',
  'service scale SERVICE=REPLICAS': 'scale, ps scale, stack scale, service start',
  'service scale SERVICE=0': 'service stop, ps stop',
  'service restart SERVICE': 'rollout restart, ps restart, dyno restart, service redeploy, service reload',
  'service update --image IMAGE SERVICE': 'set, edit, patch',
  'service update --env-add NAME=VALUE SERVICE': 'set env, env set, config set',
  'service update --env-rm NAME SERVICE': 'env unset, config unset',
  'service pause SERVICE': 'rollout pause',
  'service resume SERVICE': 'rollout resume',
  'service port-forward SERVICE PORT': 'port-forward, proxy, tunnel',
  'exec -it SERVICE sh': 'ssh, shell, sh, bash, console, ps exec, service exec, service shell, stack exec, task exec',
  'stack ls': 'apps, projects, get namespaces, get ns',
  'stack services STACK': 'apps info, stack inspect, stack describe, stack show, stack info',
  'stack history STACK':
    'releases, revisions, rollout, service history, stack releases, stack revisions, compose history',
  'stack rollback STACK': 'rollback, undo, revert, rollout undo, releases rollback, compose rollback',
  'stack rm STACK': 'apps destroy, delete, destroy, uninstall',
  'compose -p STACK stop': 'stack stop',
  'compose -p STACK start': 'stack start',
  'compose -p STACK restart': 'stack restart',
  'compose up --wait': 'compose wait',
  'compose config --volumes': 'compose volumes',
  'compose config': 'compose convert, compose bridge',
  'compose push': 'compose publish',
  'compose stop': 'compose pause',
  'compose start': 'compose unpause',
  'attach STACK_SERVICE.1': 'compose attach',
  'compose cp SERVICE:/ -': 'compose export, compose commit',
  'context ls': 'config get-contexts, config current-context',
  'context use NAME': 'config use-context',
  'ingress ls': 'domains, domain, routes, certs, certificates',
  'backup create': 'pg backups, snapshot, stack backup, backup now, backup run',
  'backup restore --stack STACK': 'restore, stack restore',
}

/** Synonyms of verbs in any group. Keys are Shoal's verbs to try, in order; values are what users type. */
export const VERBS: Readonly<Record<string, string>> = {
  'ls, show': 'get, list, ls',
  'inspect, show, status, ls': 'describe, show, info, view, inspect',
  'status, ps, ls': 'status',
  'create, add, set': 'create, add, new',
  'update, set': 'edit, set, change, rotate',
  rm: 'delete, del, destroy, remove',
  restart: 'reboot',
  rollback: 'undo, revert',
  logs: 'log, tail',
  use: 'switch, select',
}

/** Other tools' names for a group. */
export const NOUNS: Readonly<Record<string, string>> = {
  service: 'deployment, deploy, svc',
  stack: 'app, namespace, project',
  node: 'host, server',
  config: 'configmap',
  volume: 'pv, pvc',
}
