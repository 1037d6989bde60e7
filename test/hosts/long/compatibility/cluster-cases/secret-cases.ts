import { quiet, type Scenario } from '../cases/case.ts'
import { RUN, untilRunning } from './steps.ts'

/** One byte more than may be. */
const TOO_LARGE = { secret: 512_000, config: 1_024_000 }

export const SECRET_CASES: readonly Scenario[] = [
  {
    name: 'secrets and configs are files of the task',
    files: { secret: 'hush', config: 'hello' },
    steps: [
      quiet('secret create ~token ~dir/secret'),
      quiet('secret create ~other ~dir/secret'),
      quiet('config create ~conf ~dir/config'),
      'service create -d --name ~app --constraint node.hostname==h2 --secret ~token ' +
        '--secret source=~other,target=other,uid=1,gid=2,mode=0400 --config source=~conf,target=/etc/app.conf ' +
        `--config ~conf ${RUN}`,
      { on: 2, line: 'exec @~app.1 sh -c \'cd /run/secrets; stat -c "%n %a %u %g %s" *; cat *\'' },
      { on: 2, line: "exec @~app.1 sh -c 'cat /etc/app.conf /~conf; touch /run/secrets/x /run/secrets/other'" },
      { on: 2, line: "exec @~app.1 grep -c '^tmpfs /run/secrets/' /proc/mounts" },
      'secret rm ~token',
      'config rm ~conf',
      "secret inspect --format '{{json .Spec}}' ~token",
      "config inspect --format '{{json .Spec}}' ~conf",
      'secret inspect --pretty ~token',
      'config inspect --pretty ~conf',
    ],
  },
  {
    name: 'a new secret takes the place of the old one under its name',
    files: { one: 'first', two: 'second' },
    steps: [
      quiet('secret create ~one ~dir/one'),
      quiet('secret create ~two ~dir/two'),
      `service create -d --name ~app --update-monitor 1s --constraint node.hostname==h2 --secret ` +
        `source=~one,target=pw ${RUN}`,
      { on: 2, line: 'exec @~app.1 cat /run/secrets/pw' },
      'service update -q --secret-rm ~one --secret-add source=~two,target=pw ~app',
      { on: 2, line: 'exec @~app.1 cat /run/secrets/pw' },
      'secret rm ~one',
      'service update -d --secret-add source=~two,target=pw ~app',
    ],
  },
  {
    name: 'secrets and configs have limits and names',
    files: {
      secret: 'x'.repeat(TOO_LARGE.secret),
      fits: 'x'.repeat(TOO_LARGE.secret - 1),
      config: 'x'.repeat(TOO_LARGE.config),
      small: 'x',
    },
    steps: [
      'secret create ~large ~dir/secret',
      quiet('secret create ~fits ~dir/fits'),
      'config create ~large ~dir/config',
      quiet('config create ~half ~dir/secret'),
      'secret create ~end- ~dir/small',
      `secret create ~${'n'.repeat(64)} ~dir/small`,
      'config create ~a/b ~dir/small',
      quiet('secret create --label a=b ~s1 ~dir/small'),
      "secret ls -f label=a=b -f name=~s --format '{{.Name}} {{.Driver}}'",
      { line: "config ls -f name=~ --format '{{.Name}}'", sorted: true },
      'secret ls -f bogus=1',
      'config ls -f bogus=1',
    ],
  },
  {
    name: 'a service names secrets and configs that are there, each at a place of its own',
    files: { a: 'x' },
    steps: [
      quiet('secret create ~s ~dir/a'),
      quiet('config create ~c ~dir/a'),
      `service create -d --name ~app --secret ~nosuch ${RUN}`,
      `service create -d --name ~app --config ~nosuch ${RUN}`,
      `service create -d --name ~app --secret ~s --secret source=~s,target=~s ${RUN}`,
      `service create -d --name ~app --config ~c --config source=~c,target=/~c ${RUN}`,
      `service create -d --name ~app --secret source=~s,uid=root ${RUN}`,
      `service create -d --name ~ok --secret ~s ${RUN}`,
      untilRunning('~ok', 1),
      'service update -d --secret-rm ~s ~ok',
    ],
  },
]
