FROM alpine:3.21
ADD vendor.tar.gz /opt/
ADD vendor.tar.gz public/index.html /srv/
ADD --chown=1000:1000 app /home/app/
COPY vendor.tar.gz /kept/
WORKDIR /opt
ENTRYPOINT /opt/vendor/run --flag
