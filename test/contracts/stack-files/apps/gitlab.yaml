services:
  gitlab:
    image: gitlab/gitlab-ce:${GITLAB_VERSION:-17.5.1-ce.0}
    restart: always
    hostname: gitlab.example.com
    environment:
      GITLAB_OMNIBUS_CONFIG: |
        external_url 'https://gitlab.example.com'
        gitlab_rails['gitlab_shell_ssh_port'] = 2224
        gitlab_rails['initial_root_password'] = File.read('/run/secrets/root_password').gsub("\n", "")
        nginx['redirect_http_to_https'] = true
    ports:
      - "80:80"
      - "443:443"
      - "2224:22"
    volumes:
      - $GITLAB_HOME/config:/etc/gitlab
      - $GITLAB_HOME/logs:/var/log/gitlab
      - $GITLAB_HOME/data:/var/opt/gitlab
    shm_size: 256m
    secrets:
      - root_password
  runner:
    image: gitlab/gitlab-runner:alpine
    deploy: { mode: replicated, replicas: 4 }
    volumes:
      - type: bind
        source: /var/run/docker.sock
        target: /var/run/docker.sock
secrets:
  root_password:
    file: ./files/password.txt
