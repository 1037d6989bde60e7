Rails.application.routes.draw do
  get "up" => "rails/health#show"
  get "manifest" => "rails/pwa#manifest"
  get "login" => "sessions#new"
  post "login" => "sessions#create"
  resources :notes, only: %i[index create]
end
