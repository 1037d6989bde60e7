FROM example/busybox:1
COPY greeting.txt /
EXPOSE 80
CMD ["sh", "-c", "echo \"$(cat /greeting.txt) from $HOSTNAME on $NODE\" >/www/index.html; exec httpd -f -p 80 -h /www"]
