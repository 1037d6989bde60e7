FROM nginx:1.27-alpine
RUN rm -rf /usr/share/nginx/html/*
COPY public /usr/share/nginx/html
COPY --chmod=644 nginx/*.conf /etc/nginx/conf.d/
EXPOSE 80 443
